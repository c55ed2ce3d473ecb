package realnet

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/internal/transport"
	"parley/realnet/wire"
)

// echoAt is set for a process of BenchmarkEcho: this program again, as the server.
const echoAt = "PARLEY_ECHO"

// ServeEcho runs the server of BenchmarkEcho if echoAt is set, and says whether it did.
func ServeEcho() bool {
	if os.Getenv(echoAt) == "" {
		return false
	}
	echoServe()
	return true
}

// BenchmarkEcho is what gRPC alone allows: clients each with one send in flight, on streams of their own or so many on
// one, and a server that answers at once. Nothing is decided, replicated or stored.
//
//	go test ./realnet -run '^$' -bench Echo -benchtime 3s
func BenchmarkEcho(b *testing.B) {
	address, stop := startEcho(b)
	defer stop()
	for _, load := range []struct{ streams, each int }{{1, 1}, {64, 1}, {256, 1}, {1000, 1}, {1, 64}, {4, 64}, {16, 64}} {
		b.Run(fmt.Sprintf("streams=%d/each=%d", load.streams, load.each), func(b *testing.B) {
			benchmarkEcho(b, address, load.streams, load.each)
		})
	}
}

func startEcho(b *testing.B) (address string, stop func()) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	address = l.Addr().String()
	file, err := l.(*net.TCPListener).File()
	if err != nil {
		b.Fatal(err)
	}
	cmd := exec.Command(os.Args[0])
	cmd.Env, cmd.Stderr, cmd.ExtraFiles = append(os.Environ(), echoAt+"=1"), os.Stderr, []*os.File{file}
	stdin, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		b.Fatal(err)
	}
	_, _ = file.Close(), l.Close() // the process has its own
	return address, func() {
		_ = stdin.Close()
		if err := cmd.Wait(); err != nil {
			b.Error(err)
		}
	}
}

// echoServe serves until its standard input ends.
func echoServe() {
	l, err := net.FileListener(os.NewFile(3, "listener"))
	if err != nil {
		panic(err)
	}
	s := grpc.NewServer(transport.ServerOptions(loginWithin)...)
	wire.RegisterChatServer(s, echo{})
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		s.Stop()
	}()
	_ = s.Serve(l) // ends with Stop
}

type echo struct{ wire.UnimplementedChatServer }

// Session answers every call: a send as if it had been stored, and any other with the processor time that this process has
// used.
func (echo) Session(stream grpc.BidiStreamingServer[wire.ClientFrame, wire.ServerFrame]) error {
	sent := wire.EncodeReply(&replica.Reply{Pos: replica.Pos{Epoch: 1, Index: 1 << 20}, Result: chat.Result{Conversation: 3, Seq: 1 << 10, Sent: true}}, "")
	used := &wire.Reply{}
	for {
		f, err := stream.Recv()
		if err != nil {
			return nil // the client has gone
		}
		answer := &wire.ServerFrame{}
		for _, call := range f.GetCalls() {
			reply := sent
			if call.GetSend() == nil {
				used.Index, reply = uint64(cpuOfThis()), used
			}
			answer.Replies = append(answer.Replies, reply)
		}
		if err := stream.Send(answer); err != nil {
			return err
		}
	}
}

func cpuOfThis() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // never fails
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

func benchmarkEcho(b *testing.B, address string, connections, each int) {
	send, err := wire.EncodeCall(&replica.Call{
		ID: 1, DSeq: 1 << 10, Through: 1<<10 - 1, Command: chat.Send{To: "somebody", Body: strings.Repeat("m", 256)},
	}, &wire.Secrets{})
	if err != nil {
		b.Fatal(err)
	}
	sends := slices.Repeat([]*wire.Call{send}, each)
	streams := make([]echoStream, connections)
	for i := range streams {
		streams[i] = openEcho(b, address)
		exchange(b, streams[i], sends...)
	}
	server, client := exchange(b, streams[0], &wire.Call{}).GetIndex(), cpuOfThis()
	var wait sync.WaitGroup
	b.ResetTimer()
	for i, stream := range streams {
		wait.Go(func() {
			for n := i * each; n < b.N; n += connections * each {
				exchange(b, stream, sends...)
			}
		})
	}
	wait.Wait()
	b.StopTimer()
	client = cpuOfThis() - client
	server = exchange(b, streams[0], &wire.Call{}).GetIndex() - server
	b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "answers/s")
	b.ReportMetric(client.Seconds()*1000/float64(b.N), "client-s/1000")
	b.ReportMetric(time.Duration(server).Seconds()*1000/float64(b.N), "server-s/1000")
}

type echoStream = grpc.BidiStreamingClient[wire.ClientFrame, wire.ServerFrame]

func openEcho(b *testing.B, address string) echoStream {
	cc, err := dialClear(address)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = cc.Close() })
	stream, err := wire.NewChatClient(cc).Session(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	return stream
}

// exchange sends calls in one frame, and gives the first of the answers.
func exchange(b *testing.B, stream echoStream, calls ...*wire.Call) *wire.Reply {
	err := stream.Send(&wire.ClientFrame{Calls: calls})
	if err != nil {
		b.Error(err)
		return nil
	}
	f, err := stream.Recv()
	if err != nil || len(f.GetReplies()) != len(calls) {
		b.Error("no answer", err)
		return nil
	}
	return f.GetReplies()[0]
}
