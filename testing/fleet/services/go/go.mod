module service

go 1.27

require (
	github.com/prometheus/client_golang v1.25.0
	idgen.invalid/idgen v0.0.0
)
