package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"log/slog"
	"net/http"
	"os"

	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
)

type inventory struct {
	db *sql.DB
	// This map stays nil, so a write to it panics.
	backorders map[int]int
}

func serveInventory(db *sql.DB) error {
	service := inventory{db: db}
	routes := http.NewServeMux()
	routes.HandleFunc("POST /reservations", service.reserve)
	return http.ListenAndServe(os.Getenv("LISTEN"), otelhttp.NewHandler(routes, "inventory"))
}

func (service inventory) reserve(response http.ResponseWriter, request *http.Request) {
	var wanted order
	if err := json.NewDecoder(request.Body).Decode(&wanted); err != nil {
		http.Error(response, err.Error(), http.StatusBadRequest)
		return
	}
	if isOn("panic") && wanted.ID%5 < 2 {
		service.backorders[wanted.Product] += wanted.Quantity
	}
	// The statement outlives its caller's timeout, so a blocked request sends no span until the lock is released.
	ctx := context.WithoutCancel(request.Context())
	_, err := service.db.ExecContext(ctx, "UPDATE stock SET quantity = quantity - $1 WHERE product = $2", wanted.Quantity, wanted.Product)
	if err != nil {
		slog.ErrorContext(ctx, "cannot reserve stock", "error", err)
		http.Error(response, err.Error(), http.StatusInternalServerError)
		return
	}
	slog.InfoContext(ctx, "reserved stock", "product", wanted.Product)
	response.WriteHeader(http.StatusCreated)
}
