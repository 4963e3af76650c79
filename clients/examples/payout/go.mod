module payout

go 1.27.0

require (
	github.com/robfig/cron/v3 v3.0.1
	lockkeeper v0.0.0
)

require google.golang.org/protobuf v1.36.12 // indirect

replace lockkeeper => ../../go
