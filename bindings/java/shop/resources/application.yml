idgen:
  generators:
    tickets: { scheme: "classpath:roomy.toml" }
  sequences:
    invoices: { create-at: 1000 }
management.endpoints.web.exposure.include: health, prometheus
server.address: 127.0.0.1
spring.jpa.properties.hibernate: { jdbc.batch_size: 50, generate_statistics: true }
