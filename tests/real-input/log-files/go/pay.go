// Logs to standard error with zap's console encoder.
package main

import "go.uber.org/zap"

func main() {
	logger := zap.Must(zap.NewDevelopment(zap.AddStacktrace(zap.ErrorLevel)))
	logger.Info("order accepted", zap.Int("order", 7))
	logger.Error("cannot pay", zap.String("reason", "card expired"))
	logger.Warn("stock is low")
}
