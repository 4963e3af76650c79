module holder

go 1.27.0

require (
	github.com/go-sql-driver/mysql v1.11.0
	lockkeeper v0.0.0
)

require (
	filippo.io/edwards25519 v1.2.0 // indirect
	google.golang.org/protobuf v1.36.12 // indirect
)

replace lockkeeper => ../../../../clients/go
