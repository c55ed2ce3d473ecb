package webpush

import (
	"bytes"
	"crypto/ecdh"
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"testing"

	"parley/internal/testing/pushtest"
	"parley/internal/testing/tier"
)

// The example of RFC 8291, section 5 and appendix A.
const (
	rfcText           = "When I grow up, I want to be a watermelon"
	rfcServerPrivate  = "yfWPiYE-n46HLnH0KqZOF1fJJU3MYrct3AELtAQ-oRw"
	rfcBrowserPrivate = "q1dXpw3UpT5VOmu_cf_v6ih07Aems3njxI-JWgLcM94"
	rfcBrowserPublic  = "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4"
	rfcAuth           = "BTBZMqHH6r4Tts7J_aSIgg"
	rfcSalt           = "DGv6ra1nlYgDCS1FRnbzlw"
	rfcBody           = "DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A_" +
		"yl95bQpu6cVPTpK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN"
)

func decode(s string) []byte { return must(base64url.DecodeString(s)) }

func privateKey(s string) *ecdh.PrivateKey { return must(ecdh.P256().NewPrivateKey(decode(s))) }

func encryptForRFCBrowser(text string) []byte {
	return must(encrypt([]byte(text), string(decode(rfcBrowserPublic)), string(decode(rfcAuth))))
}

// The sender writes the RFC's example byte for byte, and the mock reads it.
func TestRFC8291Vector(t *testing.T) {
	browser := must(ecdh.P256().NewPublicKey(decode(rfcBrowserPublic)))
	if got := base64url.EncodeToString(
		seal([]byte(rfcText), 0, browser, decode(rfcAuth), privateKey(rfcServerPrivate), decode(rfcSalt)),
	); got != rfcBody {
		t.Errorf("got\n%s, want\n%s", got, rfcBody)
	}
	if got, err := pushtest.Decrypt(
		decode(rfcBody), privateKey(rfcBrowserPrivate), decode(rfcAuth),
	); string(got) != rfcText {
		t.Errorf("the mock reads %q, %v", got, err)
	}
}

// Each body has its own salt and key, is padded, and has at most 4,096 bytes.
func TestBodies(t *testing.T) {
	for size, want := range map[int]int{1: 359, 256: 359, 257: 615, 3841: 4096, 3993: 4096} {
		text := strings.Repeat("x", size)
		a := encryptForRFCBrowser(text)
		b := encryptForRFCBrowser(text)
		if len(a) != want || bytes.Equal(a[:16], b[:16]) || bytes.Equal(a[21:86], b[21:86]) {
			t.Errorf("%d bytes: the body has %d, want %d; the headers are %x and %x",
				size, len(a), want, a[:86], b[:86])
		}
		if got, err := pushtest.Decrypt(a, privateKey(rfcBrowserPrivate), decode(rfcAuth)); string(got) != text {
			t.Errorf("%d bytes: the mock reads %d, %v", size, len(got), err)
		}
	}
}

// The package http_ece, which is not ours, reads what a service gets from Send.
func TestHTTPECEDecrypts(t *testing.T) {
	tier.Nightly(t, "webpush")
	library := os.Getenv("PARLEY_HTTP_ECE")
	if library == "" {
		tier.Lacks(t, "the directory of http_ece in PARLEY_HTTP_ECE")
	}
	const script = `
		const [library, key, authSecret] = process.argv.slice(1);
		const privateKey = require('crypto').createECDH('prime256v1');
		privateKey.setPrivateKey(key, 'base64url');
		const read = (body) => require(library).decrypt(Buffer.from(body, 'base64'), { version: 'aes128gcm', privateKey, authSecret }).toString();
		console.log(JSON.stringify(JSON.parse(require('fs').readFileSync(0)).map(read)));`
	arrived := make(chan []byte, 1)
	n := mentionAt(pushtest.Start(t).NewRelay(clusterKey.Public, func(body []byte) { arrived <- body }).Endpoint)
	s := newSender(t)
	var bodies [][]byte
	var want, got []string
	for length := 0; length <= 4000; length += 1 + length/64 { // up to a full record
		n.Content.Text = strings.Repeat("x", length%64) + strings.Repeat("é\"😀\n", length/8)
		if done := s.Send(t.Context(), n); len(arrived) == 0 {
			t.Fatal(done.Why)
		}
		bodies = append(bodies, <-arrived)
		want = append(want, string(must(buildPayload(n))))
	}
	node := exec.Command("node", "-e", script, library, rfcBrowserPrivate, rfcAuth)
	node.Stdin = bytes.NewReader(marshal(bodies))
	out, err := node.CombinedOutput()
	if err != nil || json.Unmarshal(out, &got) != nil || len(got) != len(want) {
		t.Fatalf("http_ece cannot decrypt: %v\n%.1500s", err, out)
	}
	for i := range want {
		if got[i] != want[i] {
			t.Fatalf("http_ece reads\n%s, want\n%s", got[i], want[i])
		}
	}
	t.Logf("http_ece has read %d notifications; the last has %d bytes", len(got), len(bodies[len(bodies)-1]))
}
