package lockkeeper

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"

	"google.golang.org/protobuf/proto"

	"lockkeeper/internal/wire"
)

// The frame format is described in docs/internals/writing-a-client.md.
const (
	frameOpen byte = iota + 1
	frameMessage
	frameEnd
	frameResume

	headerBytes     = 9
	payloadBytesMax = 64 << 20
	batchBytesMax   = 16 << 10
)

var errEnded = errors.New("the connection was closed")

type frame struct {
	kind    byte
	call    uint32
	payload []byte
}

// connection carries calls to one node. Sending never blocks.
type connection struct {
	socket        io.Closer
	authorization string
	ctx           context.Context
	cancel        context.CancelCauseFunc
	hasOutput     wakeup
	// history identifies a cluster's sequence of revisions. Revisions are comparable only between connections with the
	// same history.
	history uint64

	mu       sync.Mutex
	output   []frame
	calls    map[uint32]*call
	lastCall uint32
}

func newConnection(socket io.Closer, authorization string) *connection {
	c := &connection{socket: socket, authorization: authorization, hasOutput: newWakeup(), calls: map[uint32]*call{}}
	c.ctx, c.cancel = context.WithCancelCause(context.Background())
	return c
}

func (c *connection) close(cause error) {
	c.cancel(cause)
	c.socket.Close()
}

// send queues a frame. It merges consecutive messages, because protobuf parses two concatenated AttachRequests as one.
func (c *connection) send(kind byte, call uint32, payload []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	last := len(c.output) - 1
	if last < 0 || kind != frameMessage || c.output[last].kind != kind || len(c.output[last].payload) > batchBytesMax {
		c.output = append(c.output, frame{kind: kind, call: call})
		last++
	}
	c.output[last].payload = append(c.output[last].payload, payload...)
	c.hasOutput.notify()
}

func (c *connection) writeTo(stream io.Writer) error {
	var buffer []byte
	for {
		select {
		case <-c.ctx.Done():
			return errEnded
		case <-c.hasOutput:
		}
		c.mu.Lock()
		frames := c.output
		c.output = nil
		c.mu.Unlock()
		buffer = buffer[:0]
		for _, f := range frames {
			buffer = append(binary.BigEndian.AppendUint32(buffer, uint32(len(f.payload))), f.kind)
			buffer = append(binary.BigEndian.AppendUint32(buffer, f.call), f.payload...)
		}
		if _, err := stream.Write(buffer); err != nil {
			return err
		}
	}
}

func (c *connection) readFrom(stream io.Reader) error {
	buffered := bufio.NewReaderSize(stream, 32<<10)
	for {
		f, err := readFrame(buffered)
		if err != nil {
			return fmt.Errorf("%w (%v)", errEnded, err)
		}
		if f.kind == frameEnd && f.call == 0 {
			return endOf(f)
		}
		c.mu.Lock()
		receiver := c.calls[f.call]
		c.mu.Unlock()
		if receiver == nil || (f.kind != frameMessage && f.kind != frameEnd) {
			continue
		}
		select {
		case receiver.frames <- f:
		case <-c.ctx.Done():
		}
	}
}

func readFrame(stream io.Reader) (frame, error) {
	var header [headerBytes]byte
	if _, err := io.ReadFull(stream, header[:]); err != nil {
		return frame{}, err
	}
	size := binary.BigEndian.Uint32(header[:])
	if size > payloadBytesMax {
		return frame{}, fmt.Errorf("a frame has %d bytes", size)
	}
	f := frame{header[4], binary.BigEndian.Uint32(header[5:]), make([]byte, size)}
	_, err := io.ReadFull(stream, f.payload)
	return f, err
}

func endOf(f frame) error {
	var refusal wire.Refusal
	if len(f.payload) == 0 || proto.Unmarshal(f.payload, &refusal) != nil {
		return errEnded
	}
	return refused(&refusal)
}

// call is one RPC on a connection.
type call struct {
	connection *connection
	number     uint32
	// frames has room for one response and the end of the call. A watch gets further responses only on request, so it
	// never blocks the connection's reader.
	frames chan frame
}

func (c *connection) open(method string, request proto.Message) (*call, error) {
	encoded, err := encode(request)
	if err != nil {
		return nil, err
	}
	start, err := proto.Marshal(&wire.CallStart{Method: method, Request: encoded, Authorization: c.authorization})
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	c.lastCall++
	opened := &call{c, c.lastCall, make(chan frame, 2)}
	c.calls[opened.number] = opened
	c.mu.Unlock()
	opened.send(frameOpen, start)
	return opened, nil
}

func (c *connection) unary(ctx context.Context, method string, request, response proto.Message) error {
	opened, err := c.open(method, request)
	if err != nil {
		return err
	}
	defer opened.end()
	return opened.receive(ctx, response)
}

func (c *call) send(kind byte, payload []byte) { c.connection.send(kind, c.number, payload) }

func (c *call) receive(ctx context.Context, response proto.Message) error {
	var f frame
	select {
	case f = <-c.frames:
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-c.connection.ctx.Done():
		if len(c.frames) == 0 {
			return context.Cause(c.connection.ctx)
		}
		f = <-c.frames
	}
	if f.kind == frameEnd {
		return endOf(f)
	}
	return proto.Unmarshal(f.payload, response)
}

func (c *call) end() {
	c.send(frameEnd, nil)
	c.connection.mu.Lock()
	defer c.connection.mu.Unlock()
	delete(c.connection.calls, c.number)
}

// encode rejects an invalid or oversized request, because a node would end the whole stream for it.
func encode(request proto.Message) ([]byte, error) {
	const requestBytesMax = 64 << 10
	encoded, err := proto.Marshal(request)
	if err != nil {
		return nil, invalid("names, labels and values must be valid UTF-8")
	}
	if len(encoded) > requestBytesMax {
		return nil, invalid("the request has %d bytes; a name may have 512, and a value 16,384", len(encoded))
	}
	return encoded, nil
}
