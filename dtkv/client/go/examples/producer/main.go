// Producer publishes COUNT orders to the topic shop/orders, each exactly once.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"os"
	"strconv"
	"time"

	"dongting"
)

type order struct {
	ID     int `json:"id"`
	Amount int `json:"amount"`
}

func main() {
	if len(os.Args) < 3 {
		log.Fatal("usage: producer COUNT URL...")
	}
	count, err := strconv.Atoi(os.Args[1])
	if err != nil || count < 0 {
		log.Fatalf("COUNT must be a number from 0 on, not %q", os.Args[1])
	}
	client, err := dongting.New(dongting.Config{Endpoints: os.Args[2:], Timeout: 5 * time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()

	orders := dongting.NewPath("shop", "orders")
	for i := 1; i <= count; i++ {
		value, err := json.Marshal(order{ID: i, Amount: i})
		if err != nil {
			log.Fatal(err)
		}
		// Publish repeats the request by itself. ErrResultsLost means that only the offset is missing.
		_, err = client.Publish(context.Background(), orders, dongting.Message{Value: value})
		if err != nil && !errors.Is(err, dongting.ErrResultsLost) {
			log.Fatalf("order %d: %v", i, err)
		}
	}
}
