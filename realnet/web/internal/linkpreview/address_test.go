package linkpreview

import (
	"net/url"
	"strings"
	"testing"
	"time"
)

// Only ports 80 and 443 of public addresses are allowed. This test calls the rule and opens no connection.
func TestAddressRule(t *testing.T) {
	for isAllowed, addresses := range map[bool]string{
		true: "11.22.33.44:80 11.22.33.44:443 [2a00::1]:443",
		false: `11.22.33.44:22 11.22.33.44:8080 [2a00::1]:8443 0.0.0.0:80 127.0.0.1:80 127.9.9.9:443 10.0.0.1:80
			172.16.0.1:80 192.168.1.1:80 100.64.0.1:80 169.254.1.1:80 198.18.0.1:80 224.0.0.1:80 255.255.255.255:80
			[::]:80 [::1]:80 [fd00::1]:80 [fe80::1%eth0]:80 [ff02::1]:80 [::ffff:127.0.0.1]:80 [64:ff9b::a00:1]:80
			[2002:a00:1::]:80 [2001::1]:80 localhost:80`,
	} {
		for address := range strings.FieldsSeq(addresses) {
			if err := addressRule.Safe("tcp4", address, nil); (err == nil) != isAllowed {
				t.Errorf("%s: got %v, but allowed should be %t", address, err, isAllowed)
			}
		}
	}
}

// The cluster's own hosts are never fetched, and neither are Parley's secret links under any other host.
func TestCheckURL(t *testing.T) {
	const token = "abcdefghijklmnopqrstuvwxyz234567"
	for isAllowed, links := range map[bool]string{
		true: "https://a.example http://a.example/join https://a.example/hooks/use-state https://a.example/a/reset#b",
		false: `https://chat.example/ https://CHAT.example./a ftp://a.example/ https://ada:pw@a.example/
			https://a.example/join#code https://a.example/reset#bob.code/welcome https://a.example/rescue#bob.code
			https://a.example/email#bob.code https://a.example/unsubscribe?t=1 https://a.example/hooks/` + token +
			" https://a.example//%68ooks/" + token + "/github",
	} {
		for link := range strings.FieldsSeq(links) {
			u, err := url.Parse(link)
			if err != nil {
				t.Fatal(err)
			}
			if err := checkURL(u, []string{"chat.example"}); (err == nil) != isAllowed {
				t.Errorf("%s: got %v, but allowed should be %t", link, err, isAllowed)
			}
		}
	}
}

// Each user has their own allowance, which is renewed every minute.
func TestRateLimit(t *testing.T) {
	f := NewFetcher(nil)
	start := time.Unix(1e9, 0)
	for i := range maxFetchesPerMinute + 1 {
		if got := f.admit(1, start); got != (i < maxFetchesPerMinute) {
			t.Errorf("fetch %d: admitted is %t", i+1, got)
		}
	}
	if !f.admit(2, start) || f.admit(1, start.Add(time.Minute-1)) || !f.admit(1, start.Add(time.Minute)) {
		t.Error("the limit must apply to one user for one minute")
	}
}
