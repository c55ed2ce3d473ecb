package bucket

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/backup/objstore"
)

// answering stands in for the network, so nothing is dialled.
type answering func(*http.Request) (*http.Response, error)

func (a answering) RoundTrip(r *http.Request) (*http.Response, error) { return a(r) }

func offline(t *testing.T, url string, answer answering) *Bucket {
	at, err := Parse(url)
	if err != nil {
		t.Fatal(err)
	}
	b := Open(at, Credentials{Getenv: testEnvironment})
	b.transport = answer
	return b
}

// A deletion shows whether the bucket keeps versions.
func TestVersioningIsNoticed(t *testing.T) {
	f := newFake(t)
	for _, versions := range []bool{false, true} {
		if versions {
			if err := f.client.EnableVersioning(t.Context(), "chat"); err != nil {
				t.Fatal(err)
			}
		}
		f.put(t, "x", "x")
		if err := f.Remove(t.Context(), "x"); err != nil || f.KeepsDeleted() != versions {
			t.Errorf("with versions %v: %v, %v", versions, f.KeepsDeleted(), err)
		}
	}
}

// An error inside a "200 OK" does not cost an upload its parts.
func TestErrorInsideSuccessIsRetried(t *testing.T) {
	for _, code := range []string{"InternalError", "SlowDown"} {
		f := newFake(t)
		text := strings.Repeat("x", 3000)
		var tries atomic.Int32
		f.set(func(w http.ResponseWriter, r *http.Request) bool {
			fails := r.Method == http.MethodPost && r.URL.Query().Has("uploadId") && tries.Add(1) <= 4
			if fails {
				fmt.Fprintf(w, "  <Error><Code>%s</Code></Error>", code)
			}
			return fails
		})
		f.put(t, "x", text)
		if got, err := f.read(t.Context(), "x"); got != text || tries.Load() != 5 {
			t.Errorf("%s: %d bytes after %d tries: %v", code, len(got), tries.Load(), err)
		}
	}
}

// A request outlasts five seconds of SlowDown, but not a minute.
func TestSlowDownIsWaitedOut(t *testing.T) {
	for busy, works := range map[time.Duration]bool{5 * time.Second: true, time.Minute: false} {
		synctest.Test(t, func(t *testing.T) {
			until := time.Now().Add(busy)
			b := offline(t, "http://127.0.0.1:1/chat?region=test", func(*http.Request) (*http.Response, error) {
				w := httptest.NewRecorder()
				w.Header().Set("ETag", "x")
				if time.Now().Before(until) {
					w.WriteHeader(http.StatusServiceUnavailable)
					fmt.Fprint(w, "<Error><Code>SlowDown</Code></Error>")
				}
				return w.Result(), nil
			})
			if err := b.Put(t.Context(), "x", 1, strings.NewReader("x")); (err == nil) != works {
				t.Errorf("busy for %v: %v", busy, err)
			}
		})
	}
}

// Requests name the URL's host, also for dual stack and for a region that the library does not know.
func TestRequestsKeepTheHost(t *testing.T) {
	for _, c := range [][2]string{{"eu-west-1", "chat"}, {"dualstack.eu-west-1", "chat"},
		{"dualstack.eu-west-1", "our.chat"}, {"xx-new-9", "chat"}} {
		host := "s3." + c[0] + ".amazonaws.com"
		asked := ""
		b := offline(t, "https://"+host+"/"+c[1], func(r *http.Request) (*http.Response, error) {
			asked = r.URL.Host
			return nil, errNotS3
		})
		_, _ = b.List(t.Context(), "")
		if strings.TrimPrefix(asked, c[1]+".") != host {
			t.Errorf("%s: it asks %s", host, asked)
		}
	}
}

// A failure of the network has its own remedy, and does not count as one of the credentials.
func TestNetworkFailuresHaveTheirRemedies(t *testing.T) {
	refused := errors.New("connection refused")
	for want, cause := range map[string]error{
		"that the service is running": &net.OpError{Op: "dial", Err: refused},
		"DNS":                         &net.OpError{Op: "dial", Err: &net.DNSError{Err: "no such host"}},
		"HTTPS_PROXY":                 &net.OpError{Op: "proxyconnect", Err: refused},
	} {
		if said := new(Bucket).translateError(cause, accessKeys{}).text; !strings.Contains(said, want) || IsCredentialsError(said) {
			t.Errorf("%q, want %q", said, want)
		}
	}
	for code, want := range map[string]bool{"AccessDenied": true, "SignatureDoesNotMatch": true, "ExpiredToken": true,
		"NoSuchBucket": false, "InvalidRegion": false} {
		if IsCredentialsError(remedies[code]+" ("+code+")") != want {
			t.Errorf("%s is about credentials: %v", code, !want)
		}
	}
}

// A service may take longer to complete an upload than to respond to anything else. If its response is lost, the upload
// has succeeded only if the object has the new contents.
func TestSlowCompletion(t *testing.T) {
	f := newFake(t)
	isCompletion := func(r *http.Request) bool { return r.Method == http.MethodPost && r.URL.Query().Has("uploadId") }
	var timeouts []time.Duration
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GotConn: func(info httptrace.GotConnInfo) {
		timeouts = append(timeouts, info.Conn.(idleTimeoutConn).idleTimeout)
	}})
	put := func(letter string) error {
		return f.Put(ctx, "x", 2500, strings.NewReader(strings.Repeat(letter, 2500)))
	}
	// The requests are the start, two parts, the completion and the search for abandoned uploads.
	if err := put("a"); err != nil || fmt.Sprint(timeouts) != "[15s 15s 15s 10m0s 15s]" {
		t.Errorf("the requests had the timeouts %v: %v", timeouts, err)
	}
	for letter, isStored := range map[string]bool{"b": true, "c": false} {
		f.set(func(w http.ResponseWriter, r *http.Request) bool {
			if !isCompletion(r) {
				return false
			} else if isStored {
				f.service.ServeHTTP(httptest.NewRecorder(), r)
			}
			w.WriteHeader(http.StatusGatewayTimeout)
			return true
		})
		if err := put(letter); (err == nil) != isStored {
			t.Errorf("an upload that was stored (%t) ended with %v", isStored, err)
		}
	}
}

// After versioning is suspended, deleted data counts as kept unless a listing shows that no old version is left.
func TestSuspendedVersioningKeepsOldVersions(t *testing.T) {
	const version = "<Version><Key>team/a/y</Key><VersionId>%s</VersionId><IsLatest>%t</IsLatest></Version>"
	for listing, want := range map[string]bool{
		"forbidden":                         true,
		fmt.Sprintf(version, "null", false): true,
		fmt.Sprintf(version, "4711", true):  true,
		fmt.Sprintf(version, "null", true):  false,
	} {
		f := newFake(t)
		f.set(func(w http.ResponseWriter, r *http.Request) bool {
			switch {
			case r.Method == http.MethodDelete:
				w.Header().Set("X-Amz-Delete-Marker", "true")
				w.Header().Set("X-Amz-Version-Id", "null")
				w.WriteHeader(http.StatusNoContent)
			case listing == "forbidden":
				w.WriteHeader(http.StatusForbidden)
			default:
				fmt.Fprintf(w, "<ListVersionsResult>%s</ListVersionsResult>", listing)
			}
			return true
		})
		if err := f.Remove(t.Context(), "x"); err != nil || f.KeepsDeleted() != want {
			t.Errorf("with %s: %t, %v", listing, f.KeepsDeleted(), err)
		}
	}
}

// An archived object is recognised in a listing and when it is read.
func TestArchivedObjectIsDamage(t *testing.T) {
	f := newFake(t)
	f.set(func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Query().Has("list-type") {
			fmt.Fprint(w, "<ListBucketResult><Contents><Key>team/a/x</Key><StorageClass>GLACIER</StorageClass></Contents></ListBucketResult>")
		} else {
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprint(w, "<Error><Code>InvalidObjectState</Code></Error>")
		}
		return true
	})
	if list, err := f.Store().List(t.Context(), ""); err != nil || len(list) != 1 || !list[0].IsArchived {
		t.Errorf("the listing is %+v: %v", list, err)
	}
	if _, err := f.Get(t.Context(), "x"); !objstore.IsMissingOrCorrupt(err) {
		t.Errorf("reading it: %v", err)
	}
}
