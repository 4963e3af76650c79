// This program calls a local provider in work that runs at most once. test/clients/lost-replies.test.ts describes it.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/stripe/stripe-go/v82"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/emptypb"

	"lockkeeper"
)

type call struct {
	Key, Library    string
	Port, TimeoutMs int
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func (c call) charge(ctx context.Context) error {
	address, timeout := fmt.Sprint("127.0.0.1:", c.Port), time.Duration(c.TimeoutMs)*time.Millisecond
	client := &http.Client{Timeout: timeout, Transport: &http.Transport{}}
	switch c.Library {
	case "grpc":
		conn := must(grpc.NewClient(address, grpc.WithNoProxy(), grpc.WithTransportCredentials(insecure.NewCredentials())))
		defer conn.Close()
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return conn.Invoke(ctx, "/Provider/Charge", &emptypb.Empty{}, &emptypb.Empty{})
	case "stripe":
		config := &stripe.BackendConfig{URL: stripe.String("http://" + address), HTTPClient: client, MaxNetworkRetries: stripe.Int64(0)}
		return stripe.GetBackendWithConfig(stripe.APIBackend, config).Call("POST", "/v1/charges", "local", &stripe.ChargeParams{}, &stripe.Charge{})
	}
	response, err := client.Post("http://"+address, "", nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if _, err := io.ReadAll(response.Body); err != nil {
		return err
	}
	return fmt.Errorf("status %d", response.StatusCode)
}

func main() {
	var calls []call
	must(0, json.Unmarshal([]byte(os.Getenv("CALLS")), &calls))
	keeper := must(lockkeeper.Connect(context.Background(), lockkeeper.Config{TTL: time.Minute, ConnectTimeout: time.Minute}))
	defer keeper.Close()
	options := lockkeeper.OnceOptions{TTL: time.Hour, AtMostOnce: true}
	for _, c := range calls {
		_, err := lockkeeper.Once(context.Background(), keeper, c.Key, options, func(ctx context.Context, _ *lockkeeper.Lock) (any, error) {
			return nil, fmt.Errorf("no receipt: %w", c.charge(ctx))
		})
		fmt.Println(c.Key, err)
	}
}
