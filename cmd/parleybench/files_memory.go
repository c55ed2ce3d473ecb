package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/core/chat"
	"parley/internal/sys/bounded"
	"parley/realnet/client"
)

// transferRoute uploads and downloads attachments over one protocol. download verifies the hash.
type transferRoute struct {
	upload   func(sampleFile) (chat.FileKey, error)
	download func(chat.FileKey) error
}

// measureTransferMemory measures how much uploading and downloading one file raises each process's peak resident
// memory. Each route gets a new cluster, so that it doesn't benefit from a heap that the other has grown.
func measureTransferMemory(ctx context.Context, o *options) (rows []string, err error) {
	for _, way := range []struct {
		name string
		open func(context.Context, *cluster, *conn) (transferRoute, error)
	}{{"gRPC", grpcRoute}, {"HTTPS", httpsRoute}} {
		err := withCluster(ctx, o, func(own *cluster, l *load) error {
			r, err := way.open(ctx, own, l.conns[0])
			if err != nil {
				return err
			}
			s, err := newSampleFile(own.dir, o.fileMiB)
			if err != nil {
				return err
			}
			defer s.close()
			figures, err := r.measureMemory(ctx, own, s)
			rows = append(rows, fmt.Sprintf("%v | %s | %s", s, way.name, figures))
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", way.name, err)
		}
	}
	return rows, nil
}

func (r transferRoute) measureMemory(ctx context.Context, own *cluster, s sampleFile) (figures string, err error) {
	debug.FreeOSMemory()
	pids := []int{os.Getpid()}
	for _, p := range own.replicas {
		pids = append(pids, p.child.Pid)
	}
	var before []float64
	for _, pid := range pids {
		if err := gauge.ResetPeak(pid); err != nil {
			return "", err
		}
		before = append(before, gauge.ResidentMB(pid))
	}
	begin := clock()
	key, err := r.upload(s)
	up := clock() - begin
	if err != nil {
		return "", err
	}
	if err := own.awaitCopies(ctx, chat.File{ID: key.ID, Sum: key.Sum}); err != nil {
		return "", err
	}
	begin = clock()
	err = r.download(key)
	down := clock() - begin
	var was, added []string
	for i, pid := range pids {
		was = append(was, fmt.Sprintf("%.0f", before[i]))
		added = append(added, fmt.Sprintf("%.0f", gauge.PeakMB(pid)-before[i]))
	}
	return fmt.Sprintf("%s MB | %s MB | %s MB | %.0f, %.0f",
		strings.Join(was[1:], ", "), strings.Join(added[1:], ", "), added[0], s.throughputMBps(up), s.throughputMBps(down)), err
}

func grpcRoute(ctx context.Context, _ *cluster, c *conn) (transferRoute, error) {
	return transferRoute{
		upload: func(s sampleFile) (chat.FileKey, error) {
			file, err := s.upload(ctx, c)
			return file.Key(), err
		},
		download: func(key chat.FileKey) error {
			_, err := c.client.Download(ctx, client.Download{File: key, To: io.Discard})
			return err
		},
	}, nil
}

// httpsRoute sends the web app's requests to the first server.
func httpsRoute(ctx context.Context, own *cluster, _ *conn) (transferRoute, error) {
	jar, _ := cookiejar.New(nil) // never fails
	v := webClient{Client: http.Client{Jar: jar, Transport: &http.Transport{TLSClientConfig: anyKey}}}
	err := until(ctx, "the page to listen", func() bool {
		v.origin = own.replicas[0].status(ctx).GetPage()
		return strings.HasPrefix(v.origin, "https://")
	})
	if err == nil {
		const signup = `{"signup":{"name":"visitor"}}`
		err = v.request(ctx, "POST", "/api/session", strings.NewReader(signup), int64(len(signup)), io.Discard)
	}
	return transferRoute{
		upload: func(s sampleFile) (chat.FileKey, error) {
			var answer strings.Builder
			var file struct{ Key string }
			if err := v.request(ctx, "POST", "/api/files?name=sample&key=1", s.reader(), s.size, &answer); err != nil {
				return chat.FileKey{}, err
			}
			err := json.Unmarshal([]byte(answer.String()), &file)
			key, _ := chat.ParseFileKey(file.Key) // an invalid key becomes zero, and its download fails
			return key, err
		},
		download: func(key chat.FileKey) error {
			hash := sha256.New()
			err := v.request(ctx, "GET", "/api/files/"+key.String(), nil, 0, hash)
			if err == nil && [sha256.Size]byte(hash.Sum(nil)) != key.Sum {
				return client.ErrChecksumMismatch
			}
			return err
		},
	}, err
}

// webClient makes HTTP requests to one server.
type webClient struct {
	http.Client
	origin string
}

func (v *webClient) request(
	ctx context.Context, method, path string, body io.Reader, size int64, answer io.Writer,
) error {
	request, err := http.NewRequestWithContext(ctx, method, v.origin+path, body)
	if err != nil {
		return err
	}
	request.ContentLength = size
	request.Header.Set("Origin", v.origin)
	response, err := v.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode/100 != 2 {
		why, _ := bounded.ReadAll(response.Body, bounded.Journal)
		return fmt.Errorf("%s %s: %s: %s", method, path, response.Status, why)
	}
	_, err = io.Copy(answer, response.Body)
	return err
}

// certificateOf returns the path of the certificate and key for a server's web app. Without that file, the server
// doesn't serve the web app.
func certificateOf(dir string) string { return dir + ".pem" }

func writeCertificate(path string) error {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	template := &x509.Certificate{NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	key, unknown := x509.MarshalPKCS8PrivateKey(private)
	if err = errors.Join(err, unknown); err != nil {
		return err
	}
	return os.WriteFile(path, append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...), 0o600)
}
