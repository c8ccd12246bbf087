package main

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
)

type message struct {
	Receipt string
	Headers map[string]string
	Data    order
}

type settlement struct {
	Receipt string `json:"receipt"`
	Action  string `json:"action"`
	Error   string `json:"error,omitempty"`
}

func consumeOrders(db *sql.DB) error {
	for {
		if isOn("stop-pulling") {
			time.Sleep(200 * time.Millisecond)
			continue
		}
		var pulled struct{ Messages []message }
		if err := post("pull", map[string]int{"max_messages": 10, "wait_ms": 1000}, &pulled); err != nil {
			return err
		}
		if isOn("drop-leases") {
			continue
		}
		for _, delivery := range pulled.Messages {
			outcome := ship(db, delivery)
			if err := post("settle", []settlement{outcome}, &struct{}{}); err != nil {
				return err
			}
		}
	}
}

func ship(db *sql.DB, delivery message) settlement {
	ctx := otel.GetTextMapPropagator().Extract(context.Background(), propagation.MapCarrier(delivery.Headers))
	ctx, span := otel.Tracer("shipping").Start(ctx, "ship order", trace.WithSpanKind(trace.SpanKindConsumer))
	defer span.End()
	span.SetAttributes(attribute.Int("order.id", delivery.Data.ID))
	_, err := db.ExecContext(ctx, "INSERT INTO shipments VALUES ($1, $2) ON CONFLICT DO NOTHING", delivery.Data.ID, delivery.Data.Quantity)
	if err != nil {
		span.SetStatus(codes.Error, err.Error())
		slog.ErrorContext(ctx, "cannot ship order", "order", delivery.Data.ID, "error", err)
		return settlement{Receipt: delivery.Receipt, Action: "nack", Error: err.Error()}
	}
	slog.InfoContext(ctx, "shipped order", "order", delivery.Data.ID)
	return settlement{Receipt: delivery.Receipt, Action: "ack"}
}

// post calls the subscription without a span, as the queue's reference advises for pulls.
func post(action string, request any, result any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	response, err := http.Post(os.Getenv("TOPIC_URL")+"/subscriptions/shipping/"+action, "application/json", bytes.NewReader(body))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", action, response.Status)
	}
	return json.NewDecoder(response.Body).Decode(result)
}
