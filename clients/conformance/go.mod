module conformance

go 1.27.0

require (
	github.com/lib/pq v1.12.3
	lockkeeper v0.0.0
)

require google.golang.org/protobuf v1.36.12 // indirect

replace lockkeeper => ../go
