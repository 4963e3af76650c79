module providers

go 1.25.0

require (
	github.com/stripe/stripe-go/v82 v82.5.1
	google.golang.org/grpc v1.83.2
	google.golang.org/protobuf v1.36.12
	lockkeeper v0.0.0-00010101000000-000000000000
)

require (
	golang.org/x/net v0.58.0 // indirect
	golang.org/x/sys v0.47.0 // indirect
	golang.org/x/text v0.41.0 // indirect
	google.golang.org/genproto/googleapis/rpc v0.0.0-20260526163538-3dc84a4a5aaa // indirect
)

replace lockkeeper => ../../go
