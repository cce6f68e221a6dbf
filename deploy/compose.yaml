# One server. With IDGEN_STORE=this-machine, its records are in a volume. See docs/guides/deploy.md.
#
# That volume is the only record of the numbers that were issued. After `docker compose down --volumes`,
# every sequence begins at 1 again.

name: idgen

services:
  idgen:
    build:
      context: ..
      dockerfile: deploy/Containerfile
    image: idgen:0.3.0
    environment:
      IDGEN_STORE: ${IDGEN_STORE:?name a store; see docs/guides/deploy.md}
      IDGEN_TOKEN_FILE: /run/secrets/token
    secrets: [token]
    volumes: ["state:/var/lib/idgen"]
    ports: ["127.0.0.1:7474:7474"]
    healthcheck:
      test: [CMD, curl, --fail, --silent, "http://127.0.0.1:7474/health/ready"]
      interval: 5s
      start_period: 20s
    restart: unless-stopped
    stop_grace_period: 30s
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    mem_limit: 512m

secrets:
  token:
    file: secrets/token

volumes:
  state:
