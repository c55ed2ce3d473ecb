//go:build linux && (slow || nightly)

package storm

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"syscall"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"

	"parley/internal/sys/bounded"
	"parley/realnet/wire"
)

// stalls has clients with unlimited patience. During each fault, they wait for responses that need a majority. At the
// end, one stops at each step of each protocol while its machine stays healthy. The server must give up in time.
type stalls struct {
	c *machines

	on          *machine
	header      http.Header // of a browser that is signed in
	socketPath  string
	viaHTTP     *sharedFile
	viaGRPC     *sharedFile
	dialContext func(ctx context.Context, network, address string) (net.Conn, error)
}

const (
	// respondWithin is the longest that a server may hold an HTTP request.
	respondWithin = time.Minute
	// stallSlack is added to each timeout.
	stallSlack = 5 * time.Second
	// transferPause is how long a transfer may stop.
	transferPause = 30 * time.Second
)

func (s *stalls) join(c *machines) error {
	s.c = c
	return nil
}

func (*stalls) progress() func() error { return func() error { return nil } }
func (*stalls) close()                 {}

// patientRequests each wait for the cluster in a different way.
var patientRequests = []string{"GET /readyz", "POST /api/auth.test", "POST /api/conversations.list",
	"POST /api/chat.postMessage?channel=C0&text=x", "POST /hooks/unknown"}

// beginRound sends requests from the victim's own machine, which no network fault separates from the server.
func (s *stalls) beginRound(r *round, _ kind) {
	m := s.c.byServer[r.victim]
	after := between(rand.New(rand.NewPCG(r.pickSeed, 'w')), time.Millisecond, min(r.minDuration, briskFor)+time.Millisecond)
	for _, line := range patientRequests {
		verb, path, _ := strings.Cut(line, " ")
		request, _ := http.NewRequest(verb, m.server.web+path, strings.NewReader(`{"text": "x"}`)) // the URL is valid
		request.Header.Set("Authorization", "Bearer "+s.c.bots.token)
		request.Header.Set("Content-Type", "application/json")
		s.c.watchers.Go(func() {
			if sleepIn(s.c.ctx, after) && m.isAlive() && !s.responds(m, request) {
				s.c.fail(checkError{timeoutsFire, fmt.Errorf("%v has held %s for %v", m.server, line, respondWithin)})
			}
		})
	}
}

// responds returns false if a request gets neither a response nor an error, although the server can run.
func (s *stalls) responds(m *machine, request *http.Request) bool {
	ctx, cancel := context.WithTimeout(s.c.ctx, respondWithin+stallSlack)
	defer cancel()
	l := m.life.Load()
	s.c.watchers.Go(func() {
		defer cancel()
		for !m.hasDiskTrouble() && l.dead.Err() == nil && sleepIn(ctx, time.Second) {
		}
	})
	transport := &http.Transport{DialContext: m.shell.DialContext, DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{RootCAs: s.c.trusted}}
	if response, err := transport.RoundTrip(request.WithContext(ctx)); err == nil {
		_ = response.Body.Close()
	}
	return !errors.Is(ctx.Err(), context.DeadlineExceeded)
}

// stall is a client that stops at one step. run returns when the server has given up.
type stall struct {
	name   string
	within time.Duration
	run    func(ctx context.Context) error
}

func (s *stalls) list() []stall {
	const hello = 10 * time.Second
	const login = 2 * time.Minute
	const upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n" +
		"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n"
	const halfBody = "Content-Type: application/json\r\nContent-Length: 100\r\n\r\n{"
	bot := "Authorization: Bearer " + s.c.bots.token + "\r\n"
	return []stall{
		{"sends nothing to the gRPC port", 12 * time.Second, s.tcp(s.grpcPort(), "")},
		{"sends nothing to the web port", hello, s.tcp(webPort, "")},
		{"sends half a request for metrics", 5 * time.Second,
			s.tcp(metricsPort, "GET /metrics HTTP/1.1\r\nHost: "+s.on.Name+metricsPort+"\r\n")},
		{"sends half a header", hello, s.https("GET /readyz", "", "")},
		{"idles after a response", 30 * time.Second, s.https("GET /readyz", "\r\n", "200")},
		{"sends half a webhook post", hello, s.https("POST /hooks/unknown", halfBody, "")},
		{"sends half an API call", hello, s.https("POST /api/auth.test", bot+halfBody, "")},
		{"sends half a sign-in", hello, s.https("POST /api/session", halfBody, "")},
		{"sends half an HTTP upload", transferPause, s.https("POST /api/files?name=half&key=1", halfBody, "408")},
		{"ignores WebSocket pings", 15 * time.Second, s.https("GET "+s.socketPath, upgrade, "101")},
		{"doesn't read an HTTP download", transferPause + 2*stallSlack, s.leaveHTTPDownload},
		{"opens no gRPC stream", login, s.grpc(awaitGoAway)},
		{"sends no hello on a session", hello, s.grpc(openSilently(wire.Chat_Session_FullMethodName))},
		{"sends no hello on a peer link", hello, s.grpc(openSilently(wire.Peers_Link_FullMethodName))},
		{"sends no head of an upload", hello, s.grpc(openSilently(wire.Files_Upload_FullMethodName))},
		{"never signs in", login, s.grpc(skipSignIn)},
		{"sends half a gRPC upload", transferPause, s.grpc(s.leaveUpload)},
		{"doesn't read a gRPC download", transferPause + 2*stallSlack, s.grpc(s.leaveDownload)},
	}
}

// finish starts the stalled clients. The leak check waits for them.
func (s *stalls) finish() error {
	c := s.c
	random := rand.New(rand.NewPCG(c.Seed, 'w'))
	s.on = c.byServer[oneOf(random, c.members()...)]
	s.dialContext = c.device("stalled").DialContext
	tab := c.team.pageUsers[0]
	s.socketPath = tab.browser().SocketPath()
	err := c.awaitCall("files for the stalled downloads", func() {
		const size = 1 << 20 // more than fits the buffers
		s.viaHTTP = (&person{team: c.team, name: tab.name, page: tab.page, random: random, textCount: 7e8}).uploadOf(size)
		user := c.team.people[0]
		s.viaGRPC = (&person{team: c.team, name: user.name, client: user.client, random: random, textCount: 7e8}).uploadOf(size)
		for s.header == nil && user.sleep(time.Millisecond*100) {
			s.header = tab.browser().Header(s.on.server.web)
		}
	})
	if err != nil {
		return err
	}
	for _, client := range s.list() {
		c.watchers.Go(func() { s.run(client) })
	}
	return nil
}

// checkShutdown requires that the stalled clients don't delay a graceful stop.
func (s *stalls) checkShutdown() error {
	const stopWithin = 8 * time.Second // as parleyd serve --help promises
	c := s.c
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	for _, client := range s.list() {
		c.watchers.Go(func() { _ = client.run(ctx) }) // the stop makes them fail
	}
	time.Sleep(time.Second / 2)
	began := time.Now()
	c.faultsEnded = began // the stop may interrupt a scheduled backup
	restart, err := c.stopServers(syscall.SIGTERM, s.on.server)
	if took := time.Since(began); err == nil && took > stopWithin {
		err = fmt.Errorf("it took %v", took)
	}
	if err != nil {
		return checkError{timeoutsFire, fmt.Errorf("stop %v while clients are stalled: %w", s.on.server, err)}
	}
	if err := restart(); err != nil {
		return err
	}
	_, err = c.leader()
	return err
}

func (s *stalls) run(client stall) {
	ctx, cancel := context.WithTimeout(s.c.ctx, client.within+stallSlack)
	defer cancel()
	err := client.run(ctx)
	if ctx.Err() != nil {
		err = fmt.Errorf("the server still waits after %v", client.within+stallSlack)
	}
	if err != nil {
		s.c.fail(checkError{timeoutsFire, fmt.Errorf("a client of %v %s: %w", s.on.server, client.name, err)})
	}
}

// grpcPort follows the procedure new-port.
func (s *stalls) grpcPort() string { return strings.TrimPrefix(s.on.server.listen, s.on.Name) }

// dial returns a connection that is closed with ctx.
func (s *stalls) dial(ctx context.Context, port string) (net.Conn, error) {
	conn, err := s.dialContext(ctx, "tcp", s.on.Name+port)
	if err == nil {
		context.AfterFunc(ctx, func() { _ = conn.Close() })
	}
	return conn, err
}

func (s *stalls) tcp(port, text string) func(context.Context) error {
	return func(ctx context.Context) error {
		conn, err := s.dial(ctx, port)
		if err == nil {
			_, err = io.WriteString(conn, text)
			_, _ = io.Copy(io.Discard, conn) // it ends with a close or a reset
		}
		return err
	}
}

// beginRequest sends a request line, a browser's headers, and rest.
func (s *stalls) beginRequest(ctx context.Context, line, rest string) (net.Conn, error) {
	conn, err := s.dial(ctx, webPort)
	if err != nil {
		return nil, err
	}
	conn = tls.Client(conn, &tls.Config{RootCAs: s.c.trusted, ServerName: s.on.Name})
	var header strings.Builder
	_ = s.header.Write(&header) // a Builder takes everything
	_, err = fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: %s\r\n%s%s", line, s.on.Name, &header, rest)
	return conn, err
}

// https waits for the connection to end. The response must have the given status, unless that is empty.
func (s *stalls) https(line, rest, status string) func(context.Context) error {
	return func(ctx context.Context) error {
		conn, err := s.beginRequest(ctx, line, rest)
		if err != nil {
			return err
		}
		response, _ := bounded.ReadAll(conn, bounded.Journal) // it ends with a close or a reset
		return wantStatus(response, status)
	}
}

func wantStatus(response []byte, status string) error {
	if status != "" && !bytes.HasPrefix(response, []byte("HTTP/1.1 "+status)) {
		return fmt.Errorf("the response is %.200q, want %s", response, status)
	}
	return nil
}

var errStillServed = errors.New("the server has waited, and then sent the whole file")

func (s *stalls) leaveHTTPDownload(ctx context.Context) error {
	conn, err := s.beginRequest(ctx, "GET /api/files/"+s.viaHTTP.Key().String(), "Connection: close\r\n\r\n")
	if err != nil {
		return err
	}
	sleepIn(ctx, transferPause+2*stallSlack)
	response, _ := bounded.ReadAll(conn, bounded.Journal) // it must be cut short
	if int64(len(response)) > s.viaHTTP.Size {
		return errStillServed
	}
	return wantStatus(response, "200")
}

// grpc answers pings, so only a protocol's own timeouts can end a stream.
func (s *stalls) grpc(use func(context.Context, *grpc.ClientConn) error) func(context.Context) error {
	return func(ctx context.Context) error {
		cc, err := grpc.NewClient("passthrough:///"+s.on.server.listen,
			grpc.WithContextDialer(func(context.Context, string) (net.Conn, error) { return s.dial(ctx, s.grpcPort()) }),
			// Servers have self-signed keys, and the virtual network has no impostors.
			grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{InsecureSkipVerify: true})),
			grpc.WithStaticStreamWindowSize(64<<10), grpc.WithDefaultCallOptions(grpc.ForceCodecV2(wire.Codec{})))
		if err != nil {
			return err
		}
		return errors.Join(use(ctx, cc), cc.Close())
	}
}

func awaitGoAway(ctx context.Context, cc *grpc.ClientConn) error {
	_, err := wire.NewChatClient(cc).Status(ctx, &wire.StatusRequest{})
	cc.WaitForStateChange(ctx, connectivity.Ready)
	return err
}

func openSilently(method string) func(context.Context, *grpc.ClientConn) error {
	return func(ctx context.Context, cc *grpc.ClientConn) error {
		stream, err := cc.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
		for err == nil && stream.RecvMsg(&wire.ServerFrame{}) == nil {
		}
		return err
	}
}

func skipSignIn(ctx context.Context, cc *grpc.ClientConn) error {
	stream, err := wire.NewChatClient(cc).Session(ctx)
	if err == nil {
		err = stream.Send(&wire.ClientFrame{Hello: &wire.ClientHello{Protocol: wire.Protocol}})
	}
	if err == nil {
		_, err = stream.Recv()
	}
	for err == nil && stream.RecvMsg(&wire.ServerFrame{}) == nil {
	}
	return err
}

func (s *stalls) credentials() (device, secret []byte) {
	name := s.viaGRPC.by.name
	device = make([]byte, 16)
	copy(device, name)
	return device, new(secretOf(name))[:]
}

func (s *stalls) leaveUpload(ctx context.Context, cc *grpc.ClientConn) error {
	stream, err := wire.NewFilesClient(cc).Upload(ctx)
	if err != nil {
		return err
	}
	head := &wire.UploadHead{Key: 1, Name: "half", Size: 100}
	head.Device, head.Secret = s.credentials()
	var reply *wire.UploadReply
	for _, part := range []*wire.UploadPart{{Head: head}, {Data: []byte("x")}} {
		_ = stream.Send(part) // Recv reports a failure
		if reply, err = stream.Recv(); err != nil {
			return err
		}
	}
	if reply.GetRefusal().GetCode() != "E_STALLED" {
		return fmt.Errorf("the response is %v, want E_STALLED", reply)
	}
	return nil
}

func (s *stalls) leaveDownload(ctx context.Context, cc *grpc.ClientConn) error {
	request := &wire.DownloadRequest{Key: s.viaGRPC.Key().String()}
	request.Device, request.Secret = s.credentials()
	stream, err := wire.NewFilesClient(cc).Download(ctx, request)
	if err != nil {
		return err
	}
	if first, err := stream.Recv(); first.GetFile() == nil {
		return fmt.Errorf("the download begins with %v and the error %v", first, err)
	}
	sleepIn(ctx, transferPause+2*stallSlack)
	for err == nil {
		_, err = stream.Recv()
	}
	if err == io.EOF {
		return errStillServed
	}
	return nil
}
