// A service of monitored.py. scrape.go comes from the manual.
package main

import (
	"context"
	"errors"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"idgen.invalid/idgen"
)

func main() {
	ctx := context.Background()
	ids, err := idgen.Open(ctx, "snowflake")
	if err != nil {
		log.Fatal(err)
	}
	invoices, err := idgen.OpenSequence(ctx, "invoices")
	if err != nil {
		log.Fatal(err)
	}
	orders := promauto.NewCounter(prometheus.CounterOpts{Name: "shop_orders_total", Help: "Orders."})
	go func() { log.Fatal(http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), metricsHandler)) }()

	for range time.Tick(time.Second) {
		_, idErr := ids.Generate(ctx)
		_, numberErr := invoices.Take(ctx)
		if err := errors.Join(idErr, numberErr); err != nil {
			log.Print(err)
		} else {
			orders.Inc()
		}
	}
}
