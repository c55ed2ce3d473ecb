package transport

import (
	"context"
	"crypto/tls"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	grpcpeer "google.golang.org/grpc/peer"

	"parley/internal/sys/host"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/hostport"
	"parley/realnet/internal/socket"
	"parley/realnet/wire"
)

// Target is a server's address and the settings with which a client connects to it. Clients may share a connection only
// if their targets are equal.
type Target struct {
	Address  string
	TLS      *tls.Config // if nil, Keys determines how the connection is secured
	Keys     Keys        // nil if TLS is set
	Insecure bool
	Network  host.Network // nil for the operating system's network
	TestDisk bool         // makes AskStatus request a disk test first
}

// Dial returns a connection for a single call. The call's context sets the time limit.
func (t Target) Dial() (*grpc.ClientConn, error) { return t.newClient(t.connect) }

// DialPersistent returns a long-lived connection, which detects a hung server and retries quickly.
func (t Target) DialPersistent(more ...grpc.DialOption) (*grpc.ClientConn, error) {
	return t.newClient(withDeadlines(t.connect), more...)
}

func (t Target) connect(ctx context.Context, address string) (net.Conn, error) {
	ctx = host.With(ctx, host.Host{Network: t.Network})
	if t.TLS == nil {
		return t.Keys.Dial(ctx, address, t.Insecure)
	}
	conn, err := socket.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	return &Conn{Conn: withByteCount(conn)}, nil
}

func (t Target) newClient(dial dialFunc, more ...grpc.DialOption) (*grpc.ClientConn, error) {
	creds := insecure.NewCredentials()
	if t.TLS != nil || (!t.Insecure && !hostport.IsLoopback(t.Address)) { // a proxy may require the https scheme
		creds = credentials.NewTLS(t.TLS)
	}
	if t.TLS == nil {
		creds = dialerCredentials{creds}
	}
	return newClient(t.Address, dial, append(more, grpc.WithTransportCredentials(creds),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 3 * time.Second}),
		grpc.WithDefaultCallOptions(grpc.ForceCodecV2(wire.Codec{}),
			grpc.MaxCallRecvMsgSize(wire.MaxServerFrame), grpc.MaxCallSendMsgSize(wire.MaxFrame)))...)
}

// AskStatus requests the server's status and records the cluster keys that the response lists.
func (t Target) AskStatus(
	ctx context.Context, cc *grpc.ClientConn, options ...grpc.CallOption,
) (*wire.StatusReply, error) {
	var server grpcpeer.Peer
	r, err := wire.NewChatClient(cc).Status(ctx, &wire.StatusRequest{TestDisk: t.TestDisk},
		append(options, grpc.Peer(&server))...)
	if err != nil {
		return nil, t.Explain(err)
	}
	if t.Keys != nil {
		t.Keys.LearnStatus(t.Address, PresentedKey(&server), r)
	}
	return r, nil
}

// Learn records the cluster keys in the hello that the server sent on stream.
func (t Target) Learn(stream grpc.ClientStream, h *wire.ServerHello) {
	if t.Keys != nil {
		server, _ := grpcpeer.FromContext(stream.Context())
		t.Keys.LearnHello(t.Address, PresentedKey(server), h)
	}
}

// Explain returns the typed cause of a call's error, if there is one, and otherwise err. gRPC preserves only the text
// of a dialer's error.
func (t Target) Explain(err error) error {
	if t.Keys == nil {
		return err
	}
	return t.Keys.LastDialError(t.Address, err)
}

// AskDetails is like AskStatus, but also requests the protected details if the caller has a wire.StatusKey. The proof
// of that key depends on the server's TLS key, so a first call learns the TLS key and a second call sends the proof. If
// only the second call fails, AskDetails returns the status without details.
func (t Target) AskDetails(ctx context.Context, cc *grpc.ClientConn, statusKey []byte) (*wire.StatusReply, error) {
	var server grpcpeer.Peer
	public, err := t.AskStatus(ctx, cc, grpc.Peer(&server))
	if err != nil || len(statusKey) == 0 || !public.GetDetailsHidden() {
		return public, err
	}
	proof := wire.ProveStatus(statusKey, fingerprint.Bytes(PresentedKey(&server)))
	if detailed, err := wire.NewChatClient(cc).Status(ctx, &wire.StatusRequest{Proof: proof}); err == nil {
		return detailed, nil
	}
	return public, nil
}
