// See frozen-holders.test.ts, which adds pay.go from the manual.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/go-sql-driver/mysql"

	"lockkeeper"
)

func main() {
	ctx := context.Background()
	db, err := open(os.Getenv("DATABASE_DSN"))
	if err != nil {
		log.Fatal(err)
	}
	keeper, err := lockkeeper.Connect(ctx, lockkeeper.Config{TTL: 8 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	lock, err := keeper.Lock(ctx, "accounts/7")
	if err != nil {
		log.Fatal(err)
	}
	for ; ; time.Sleep(50 * time.Millisecond) {
		var refusal *mysql.MySQLError
		if err := pay(db, 7, lock.Token()); err == nil {
			fmt.Println("paid")
		} else if errors.As(err, &refusal) && string(refusal.SQLState[:]) == "LK001" {
			fmt.Println("stale")
			return
		} else {
			fmt.Println("failed:", err)
		}
	}
}
