package lockkeeper

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"regexp"
	"slices"
)

// These match text, so that this module depends on neither gRPC nor HTTP/2.
var (
	lostCall   = regexp.MustCompile(`^rpc error: code = (Canceled|DeadlineExceeded|Unavailable|Internal .*(RST_STREAM|unexpected EOF|without sending trailers))|^stream error: |^http2: (server sent GOAWAY|client connection lost)|^http: server closed idle connection`)
	unsentCall = regexp.MustCompile(`^rpc error: code = Unavailable desc = (connection error: desc = "transport: Error while dialing|name resolver error)`)
)

// mayHaveLostReply reports whether work was cancelled, timed out or disconnected. The deprecated AtMostOnce does not
// repeat it then. This list is closed: Strict needs none.
func mayHaveLostReply(err error) bool {
	if err == nil {
		return false
	}
	if timeout, ok := err.(interface{ Timeout() bool }); err == context.Canceled || (ok && timeout.Timeout()) || isDisconnect(err) {
		return true
	}
	switch err := err.(type) {
	case interface{ Unwrap() error }:
		return mayHaveLostReply(err.Unwrap())
	case interface{ Unwrap() []error }:
		return slices.ContainsFunc(err.Unwrap(), mayHaveLostReply)
	}
	return false
}

func isDisconnect(err error) bool {
	switch err := err.(type) {
	case *net.OpError:
		return err.Op == "read" || err.Op == "write"
	case *url.Error:
		return errors.Is(err, io.EOF)
	}
	text := fmt.Sprint(err) // Unlike Error, this survives a nil pointer.
	return err == io.ErrUnexpectedEOF || (lostCall.MatchString(text) && !unsentCall.MatchString(text))
}
