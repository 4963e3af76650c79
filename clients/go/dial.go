package lockkeeper

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"time"
)

const preface = "LOCKKEEPER/1\r\n\r\n"

const mayBeFull = "a node also closes new connections when it is full"

var errNotNative = errors.New("it does not speak the native protocol, so it may be an HTTP/2 proxy, or not " +
	"the port for clients; connect directly or through a TCP proxy")

// dial connects to a node. It sends no token to a server that has not replied in the native protocol.
func (k *Keeper) dial(ctx context.Context, address string) (*connection, error) {
	authorization, err := k.config.authorization(ctx)
	if err != nil {
		return nil, err
	}
	secure, err := k.config.loadTLS()
	if err != nil {
		return nil, err
	}
	name, endpoints, err := resolve(ctx, address)
	if err != nil {
		return nil, err
	}
	socket, err := dialFirst(ctx, endpoints)
	if err != nil {
		return nil, err
	}
	stream := socket
	if secure != nil {
		secure.ServerName = name
		stream = tls.Client(socket, secure)
	}
	stop := context.AfterFunc(ctx, func() { socket.Close() })
	err = handshake(stream, secure)
	if !stop() {
		err = context.Cause(ctx)
	}
	if err != nil {
		socket.Close()
		return nil, err
	}
	c := newConnection(socket, authorization)
	k.carry(c, stream)
	return c, nil
}

func (k *Keeper) carry(c *connection, stream io.ReadWriter) {
	k.spawn(func() { c.close(c.readFrom(stream)) })
	k.spawn(func() { c.close(c.writeTo(stream)) })
}

func dialFirst(ctx context.Context, endpoints []string) (socket net.Conn, err error) {
	err = errors.New("the name has no address")
	for _, endpoint := range endpoints {
		if socket, err = new(net.Dialer).DialContext(ctx, "tcp", endpoint); err == nil {
			break
		}
	}
	return socket, err
}

func isClosedByPeer(err error) bool {
	var ofSocket *os.SyscallError
	return errors.Is(err, io.EOF) || errors.As(err, &ofSocket)
}

// ownExpiry returns an error if the client's certificate has expired. A node refuses such a certificate without saying
// why.
func ownExpiry(config *tls.Config) error {
	if config == nil || len(config.Certificates) == 0 {
		return nil
	}
	own, err := x509.ParseCertificate(config.Certificates[0].Certificate[0])
	if err != nil || time.Now().Before(own.NotAfter) {
		return nil
	}
	return fmt.Errorf("the certificate of this client expired at %s; renew it", own.NotAfter.Format(time.RFC3339))
}

func hasExpired(err error) bool {
	var invalid x509.CertificateInvalidError
	return errors.As(err, &invalid) && invalid.Reason == x509.Expired && time.Now().After(invalid.Cert.NotAfter)
}

func handshake(stream net.Conn, config *tls.Config) error {
	hint := "if the node uses TLS, set Config.TLS or LOCKKEEPER_TLS"
	if secure, ok := stream.(*tls.Conn); ok {
		if err := secure.Handshake(); err != nil {
			if hasExpired(err) {
				return fmt.Errorf("the certificate of the node, or its authority, has expired; renew it, or check the clock (%w)", err)
			}
			if isClosedByPeer(err) {
				return fmt.Errorf("TLS failed (%w); check that the port uses TLS; %s", err, mayBeFull)
			}
			return fmt.Errorf("TLS failed (%w); check that the port uses TLS, and that ca.crt has its authority", err)
		}
		if secure.ConnectionState().NegotiatedProtocol == "h2" {
			return errNotNative
		}
		hint = "the node may have refused the certificate of this client"
	}
	if _, err := io.WriteString(stream, preface); err != nil {
		return cmp.Or(ownExpiry(config), fmt.Errorf("%w; %s; %s", err, hint, mayBeFull))
	}
	const tlsAlert = "\x15\x03"
	reply := make([]byte, len(preface))
	n, _ := io.ReadFull(stream, reply)
	switch {
	case string(reply) == preface:
		return nil
	case n == 0 || strings.HasPrefix(string(reply), tlsAlert):
		return cmp.Or(ownExpiry(config), fmt.Errorf("the new connection was closed; %s; %s. Otherwise %w", hint, mayBeFull, errNotNative))
	}
	return errNotNative
}
