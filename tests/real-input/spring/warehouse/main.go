// The services inventory and shipping. OTEL_SERVICE_NAME chooses one.
package main

import (
	"context"
	"log"
	"log/slog"
	"os"

	"github.com/XSAM/otelsql"
	_ "github.com/lib/pq"
	"go.opentelemetry.io/contrib/bridges/otelslog"
	"go.opentelemetry.io/contrib/instrumentation/runtime"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlplog/otlploghttp"
	"go.opentelemetry.io/otel/exporters/otlp/otlpmetric/otlpmetrichttp"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/propagation"
	sdklog "go.opentelemetry.io/otel/sdk/log"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
)

type order struct {
	ID       int
	Product  int
	Quantity int
}

func main() {
	startTelemetry(context.Background())
	system := otelsql.WithAttributes(attribute.String("db.system.name", "postgresql"))
	db, err := otelsql.Open("postgres", os.Getenv("DATABASE_URL"), system)
	check(err)
	db.SetMaxOpenConns(10)
	_, err = otelsql.RegisterDBStatsMetrics(db, system)
	check(err)
	if os.Getenv("OTEL_SERVICE_NAME") == "inventory" {
		check(serveInventory(db))
	} else {
		check(consumeOrders(db))
	}
}

func startTelemetry(ctx context.Context) {
	spans, err := otlptracehttp.New(ctx)
	check(err)
	otel.SetTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithBatcher(spans)))
	otel.SetTextMapPropagator(propagation.TraceContext{})

	metrics, err := otlpmetrichttp.New(ctx)
	check(err)
	otel.SetMeterProvider(sdkmetric.NewMeterProvider(sdkmetric.WithReader(sdkmetric.NewPeriodicReader(metrics))))
	check(runtime.Start())

	records, err := otlploghttp.New(ctx)
	check(err)
	provider := sdklog.NewLoggerProvider(sdklog.WithProcessor(sdklog.NewBatchProcessor(records)))
	slog.SetDefault(otelslog.NewLogger("warehouse", otelslog.WithLoggerProvider(provider)))
}

// isOn reports whether the working directory has a file with the name of the fault.
func isOn(fault string) bool {
	_, err := os.Stat(fault)
	return err == nil
}

func check(err error) {
	if err != nil {
		log.SetOutput(os.Stderr)
		log.Fatal(err)
	}
}
