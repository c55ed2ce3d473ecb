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

// stalledClients tests the server's timeouts with clients that never give up. During each fault, they wait for
// responses that need a majority. At the end, one client stalls at each step of each protocol while its machine stays
// healthy. The server must time out in each case.
type stalledClients struct {
	c *virtualCluster

	target      *machine
	header      http.Header // the headers of a signed-in browser
	socketPath  string
	httpFile    *sharedFile
	grpcFile    *sharedFile
	dialContext func(ctx context.Context, network, address string) (net.Conn, error)
}

const (
	// respondWithin is the longest that a server may hold an HTTP request.
	respondWithin = time.Minute
	// stallSlack is added to each timeout.
	stallSlack = 5 * time.Second
	// transferPause is how long a server lets a file transfer stall.
	transferPause = 30 * time.Second
)

func (s *stalledClients) join(c *virtualCluster) error {
	s.c = c
	return nil
}

func (*stalledClients) progress() func() error { return func() error { return nil } }
func (*stalledClients) close()                 {}

// patientRequests lists HTTP requests that each wait for the cluster in a different way.
var patientRequests = []string{"GET /readyz", "POST /api/auth.test", "POST /api/conversations.list",
	"POST /api/chat.postMessage?channel=C0&text=x", "POST /hooks/unknown"}

// beginRound sends requests from the victim's own machine, which no network fault separates from the server.
func (s *stalledClients) beginRound(r *round, _ faultKind) {
	m := s.c.machineByServer[r.victim]
	after := between(rand.New(rand.NewPCG(r.pickSeed, 'w')), time.Millisecond,
		min(r.minDuration, activePaceFor)+time.Millisecond)
	for _, line := range patientRequests {
		verb, path, _ := strings.Cut(line, " ")
		request, _ := http.NewRequest(verb, m.server.webURL+path, strings.NewReader(`{"text": "x"}`)) // the URL is valid
		request.Header.Set("Authorization", "Bearer "+s.c.bots.token)
		request.Header.Set("Content-Type", "application/json")
		s.c.watchers.Go(func() {
			if sleepUnlessDone(s.c.ctx, after) && m.isAlive() && !s.respondsInTime(m, request) {
				s.c.fail(checkError{timeoutsFire, fmt.Errorf("%v has held %s for %v", m.server, line, respondWithin)})
			}
		})
	}
}

// respondsInTime reports whether a request got a response or an error in time. A server that has died or has a disk
// fault is exempt.
func (s *stalledClients) respondsInTime(m *machine, request *http.Request) bool {
	ctx, cancel := context.WithTimeout(s.c.ctx, respondWithin+stallSlack)
	defer cancel()
	l := m.currentProcess.Load()
	s.c.watchers.Go(func() {
		defer cancel()
		for !m.hasDiskFault() && l.dead.Err() == nil && sleepUnlessDone(ctx, time.Second) {
		}
	})
	transport := &http.Transport{DialContext: m.operatorProcess.DialContext, DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{RootCAs: s.c.trustedCerts}}
	if response, err := transport.RoundTrip(request.WithContext(ctx)); err == nil {
		_ = response.Body.Close()
	}
	return !errors.Is(ctx.Err(), context.DeadlineExceeded)
}

// stalledClient is a client that stalls at one step of a protocol. run returns when the server has timed out.
type stalledClient struct {
	name          string
	serverTimeout time.Duration
	run           func(ctx context.Context) error
}

func (s *stalledClients) scenarios() []stalledClient {
	const hello = 10 * time.Second
	const login = 2 * time.Minute
	const upgrade = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n" +
		"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n"
	const halfBody = "Content-Type: application/json\r\nContent-Length: 100\r\n\r\n{"
	bot := "Authorization: Bearer " + s.c.bots.token + "\r\n"
	return []stalledClient{
		{"sends nothing to the gRPC port", 12 * time.Second, s.stallOnTCP(s.grpcPort(), "")},
		{"sends nothing to the web port", hello, s.stallOnTCP(webPort, "")},
		{"sends half a request for metrics", 5 * time.Second,
			s.stallOnTCP(metricsPort, "GET /metrics HTTP/1.1\r\nHost: "+s.target.Name+metricsPort+"\r\n")},
		{"sends half a header", hello, s.stallOnHTTPS("GET /readyz", "", "")},
		{"idles after a response", 30 * time.Second, s.stallOnHTTPS("GET /readyz", "\r\n", "200")},
		{"sends half a webhook post", hello, s.stallOnHTTPS("POST /hooks/unknown", halfBody, "")},
		{"sends half an API call", hello, s.stallOnHTTPS("POST /api/auth.test", bot+halfBody, "")},
		{"sends half a sign-in", hello, s.stallOnHTTPS("POST /api/session", halfBody, "")},
		{"sends half an HTTP upload", transferPause, s.stallOnHTTPS("POST /api/files?name=half&key=1", halfBody, "408")},
		{"ignores WebSocket pings", 15 * time.Second, s.stallOnHTTPS("GET "+s.socketPath, upgrade, "101")},
		{"doesn't read an HTTP download", transferPause + 2*stallSlack, s.stallHTTPDownload},
		{"opens no gRPC stream", login, s.stallOnGRPC(awaitGoAway)},
		{"sends no hello on a session", hello, s.stallOnGRPC(openStreamWithoutHello(wire.Chat_Session_FullMethodName))},
		{"sends no hello on a peer link", hello, s.stallOnGRPC(openStreamWithoutHello(wire.Peers_Link_FullMethodName))},
		{"sends no head of an upload", hello, s.stallOnGRPC(openStreamWithoutHello(wire.Files_Upload_FullMethodName))},
		{"never signs in", login, s.stallOnGRPC(skipSignIn)},
		{"sends half a gRPC upload", transferPause, s.stallOnGRPC(s.stallGRPCUpload)},
		{"doesn't read a gRPC download", transferPause + 2*stallSlack, s.stallOnGRPC(s.stallGRPCDownload)},
	}
}

// finish starts the stalled clients. The leak check waits for them.
func (s *stalledClients) finish() error {
	c := s.c
	random := rand.New(rand.NewPCG(c.Seed, 'w'))
	s.target = c.machineByServer[oneOf(random, c.members()...)]
	s.dialContext = c.device("stalled").DialContext
	tab := c.team.pageUsers[0]
	s.socketPath = tab.browser().SocketPath()
	err := c.awaitCall("files for the stalled downloads", func() {
		const size = 1 << 20 // larger than the socket buffers
		s.httpFile = (&person{team: c.team, name: tab.name, page: tab.page, random: random, textCount: 7e8}).uploadOfSize(size)
		user := c.team.people[0]
		s.grpcFile = (&person{team: c.team, name: user.name, client: user.client, random: random,
			textCount: 7e8}).uploadOfSize(size)
		for s.header == nil && user.sleep(time.Millisecond*100) {
			s.header = tab.browser().Header(s.target.server.webURL)
		}
	})
	if err != nil {
		return err
	}
	for _, client := range s.scenarios() {
		c.watchers.Go(func() { s.run(client) })
	}
	return nil
}

// checkShutdown requires that the stalled clients don't delay a graceful stop.
func (s *stalledClients) checkShutdown() error {
	const stopWithin = 8 * time.Second // as parleyd serve --help promises
	c := s.c
	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	for _, client := range s.scenarios() {
		c.watchers.Go(func() { _ = client.run(ctx) }) // the stop makes them fail
	}
	time.Sleep(time.Second / 2)
	began := time.Now()
	c.faultsEndedAt = began // the stop may interrupt a scheduled backup
	restart, err := c.stopServers(syscall.SIGTERM, s.target.server)
	if took := time.Since(began); err == nil && took > stopWithin {
		err = fmt.Errorf("it took %v", took)
	}
	if err != nil {
		return checkError{timeoutsFire, fmt.Errorf("stop %v while clients are stalled: %w", s.target.server, err)}
	}
	if err := restart(); err != nil {
		return err
	}
	_, err = c.leader()
	return err
}

func (s *stalledClients) run(client stalledClient) {
	ctx, cancel := context.WithTimeout(s.c.ctx, client.serverTimeout+stallSlack)
	defer cancel()
	err := client.run(ctx)
	if ctx.Err() != nil {
		err = fmt.Errorf("the server still waits after %v", client.serverTimeout+stallSlack)
	}
	if err != nil {
		s.c.fail(checkError{timeoutsFire, fmt.Errorf("a client of %v %s: %w", s.target.server, client.name, err)})
	}
}

// grpcPort returns the server's current gRPC port, which the procedure new-port may have changed.
func (s *stalledClients) grpcPort() string {
	return strings.TrimPrefix(s.target.server.listen, s.target.Name)
}

// dial returns a connection that is closed with ctx.
func (s *stalledClients) dial(ctx context.Context, port string) (net.Conn, error) {
	conn, err := s.dialContext(ctx, "tcp", s.target.Name+port)
	if err == nil {
		context.AfterFunc(ctx, func() { _ = conn.Close() })
	}
	return conn, err
}

func (s *stalledClients) stallOnTCP(port, text string) func(context.Context) error {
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
func (s *stalledClients) beginRequest(ctx context.Context, line, rest string) (net.Conn, error) {
	conn, err := s.dial(ctx, webPort)
	if err != nil {
		return nil, err
	}
	conn = tls.Client(conn, &tls.Config{RootCAs: s.c.trustedCerts, ServerName: s.target.Name})
	var header strings.Builder
	_ = s.header.Write(&header) // writing to a Builder can't fail
	_, err = fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: %s\r\n%s%s", line, s.target.Name, &header, rest)
	return conn, err
}

// stallOnHTTPS returns a client that sends a possibly incomplete request and waits for the server to close the
// connection. The response must have the given status, unless that is empty.
func (s *stalledClients) stallOnHTTPS(line, rest, status string) func(context.Context) error {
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

func (s *stalledClients) stallHTTPDownload(ctx context.Context) error {
	conn, err := s.beginRequest(ctx, "GET /api/files/"+s.httpFile.Key().String(), "Connection: close\r\n\r\n")
	if err != nil {
		return err
	}
	sleepUnlessDone(ctx, transferPause+2*stallSlack)
	response, _ := bounded.ReadAll(conn, bounded.Journal) // it must be cut short
	if int64(len(response)) > s.httpFile.Size {
		return errStillServed
	}
	return wantStatus(response, "200")
}

// stallOnGRPC returns a client that calls use with a gRPC connection. The connection responds to pings, so only the
// protocol's own timeouts can end a stream.
func (s *stalledClients) stallOnGRPC(use func(context.Context, *grpc.ClientConn) error) func(context.Context) error {
	return func(ctx context.Context) error {
		cc, err := grpc.NewClient("passthrough:///"+s.target.server.listen,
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

func openStreamWithoutHello(method string) func(context.Context, *grpc.ClientConn) error {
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

func (s *stalledClients) credentials() (device, secret []byte) {
	name := s.grpcFile.sender.name
	device = make([]byte, 16)
	copy(device, name)
	return device, new(secretOf(name))[:]
}

func (s *stalledClients) stallGRPCUpload(ctx context.Context, cc *grpc.ClientConn) error {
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

func (s *stalledClients) stallGRPCDownload(ctx context.Context, cc *grpc.ClientConn) error {
	request := &wire.DownloadRequest{Key: s.grpcFile.Key().String()}
	request.Device, request.Secret = s.credentials()
	stream, err := wire.NewFilesClient(cc).Download(ctx, request)
	if err != nil {
		return err
	}
	if first, err := stream.Recv(); first.GetFile() == nil {
		return fmt.Errorf("the download begins with %v and the error %v", first, err)
	}
	sleepUnlessDone(ctx, transferPause+2*stallSlack)
	for err == nil {
		_, err = stream.Recv()
	}
	if err == io.EOF {
		return errStillServed
	}
	return nil
}
