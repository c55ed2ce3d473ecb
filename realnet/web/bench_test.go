package web

import (
	"encoding/base64"
	"fmt"
	"strings"
	"sync"
	"testing"

	"parley/core/chat"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// BenchmarkTransports compares the page's WebSocket with gRPC: each client has its own connection to the leader, without TLS, and one
// send in flight. Three servers and all clients are in this process.
func BenchmarkTransports(b *testing.B) {
	for _, clients := range []int{256, 1000} {
		b.Run(fmt.Sprint("websocket/", clients), func(b *testing.B) { benchmarkSends(b, clients, socketSender) })
		b.Run(fmt.Sprint("grpc/", clients), func(b *testing.B) { benchmarkSends(b, clients, grpcSender) })
	}
}

// A sender signs up, and gives a function that sends one message.
type sender func(b *testing.B, c *realnettest.Cluster, leader, i int, body string) func() bool

func socketSender(b *testing.B, c *realnettest.Cluster, leader, i int, body string) func() bool {
	s, dseq := visit(b, c, leader).from(fmt.Sprintf("10.0.%d.%d", i/256, i%256)).signUp(fmt.Sprint("u", i)).socket(), 1
	body = base64.StdEncoding.EncodeToString([]byte(body))
	return func() bool {
		dseq++
		return strings.Contains(s.exchange(fmt.Sprintf(`{"calls":[{"id":%d,"dseq":%[1]d,"through":%d,"send":{"to":"u%d","body":%q}}]}`,
			dseq, dseq-1, i, body)), `"CLASS_APPLIED"`)
	}
}

func grpcSender(b *testing.B, c *realnettest.Cluster, leader, i int, body string) func() bool {
	client, err := realnet.NewClient(realnet.ClientConfig{Servers: c.Addresses()[leader:][:1], Device: [16]byte{byte(i), byte(i >> 8), 1}})
	check(b, err)
	b.Cleanup(func() { client.Close() })
	name := fmt.Sprint("u", i)
	_, err = client.Do(b.Context(), chat.Signup{Name: name})
	check(b, err)
	return func() bool {
		r, err := client.Do(b.Context(), chat.Send{To: name, Body: body})
		return err == nil && r.Code == ""
	}
}

func benchmarkSends(b *testing.B, clients int, connect sender) {
	settings := realnettest.Settings()
	settings.OpenAuth = true
	c := start(b, behindProxy, realnettest.Options{Size: 3, Settings: &settings, Tuning: realnettest.Patient})
	leader, sends := c.Leader(), make([]func() bool, clients)
	for i := range sends {
		sends[i] = connect(b, c, leader, i, strings.Repeat("x", 256))
	}
	const each = 30
	for b.Loop() {
		var all sync.WaitGroup
		for _, send := range sends {
			all.Go(func() {
				for range each {
					if !send() {
						b.Error("a message is not sent")
						return
					}
				}
			})
		}
		all.Wait()
	}
	b.ReportMetric(float64(b.N*clients*each)/b.Elapsed().Seconds(), "sends/s")
}
