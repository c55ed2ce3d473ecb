package certs

import (
	"context"
	"crypto/tls"
	"encoding/asn1"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/chat/tlsdomain"
)

// A CA announces that it has revoked a certificate, or is about to, through ACME Renewal Information (RFC 9773). Each
// server polls that information for the two certificates that it serves. Package acme doesn't implement the request.

const (
	maxPollInterval        = 6 * time.Hour // the default; the CA may request a shorter interval
	minPollInterval        = time.Minute
	pollIntervalAfterError = time.Hour
)

// renewalWindow is the period in which the CA suggests renewing a certificate.
type renewalWindow struct{ Start, End time.Time }

// isEarly reports whether the window has begun and ends before the certificate's regular renewal time.
func (w renewalWindow) isEarly(cert tlsdomain.Certificate, now time.Time) bool {
	return !w.Start.IsZero() && w.End.After(w.Start) && w.End.UnixMilli() < cert.RenewAtMs() && now.After(w.Start)
}

// renewalInfo is the CA's latest renewal information for a name. chain identifies the certificate that it applies to.
type renewalInfo struct {
	renewalWindow
	chain string
	// nextPoll is the time of the next request. It also applies to a new certificate, so that a CA that demands early
	// renewal of every certificate can't cause a flood of orders.
	nextPoll time.Time
}

// checkRenewalInfo polls the CA when a poll is due. If the CA wants any certificate replaced early, it requests the
// renewal of all certificates.
func (k *Renewer) checkRenewalInfo(ctx context.Context, d *tlsdomain.Domain, now time.Time) {
	for _, name := range k.names() {
		cert := d.Certificate(name)
		a := k.renewalInfoFor(name)
		if cert.Chain == "" || cert.Directory != d.Directory || now.UnixMilli() > cert.NotAfterMs ||
			d.Inherited(k.cluster.RestoreIndex) {
			continue
		}
		if now.After(a.nextPoll) {
			w, pause, err := fetchRenewalWindow(ctx, d, cert)
			if err == nil {
				a.renewalWindow = w
				a.chain = cert.Chain
			} else {
				pause = pollIntervalAfterError
				if ctx.Err() == nil {
					k.cluster.Log.Info("cannot get renewal information from the CA",
						"name", name, "err", sanitizeCAText(err.Error()))
				}
			}
			if w.isEarly(cert, now) {
				pause = maxPollInterval
			}
			a.nextPoll = now.Add(pause)
			k.renewalInfos.Store(name, a)
		}
		if latest, _ := k.cluster.Domain(); latest == d && !cert.RenewalRequested && !cert.Open && k.earlyRenewalWarning(cert, now) != "" {
			_, _ = k.cluster.Propose(ctx, chat.RenewCertificates{}) // the next call retries after a failure
			return
		}
	}
}

func (k *Renewer) renewalInfoFor(name string) renewalInfo {
	stored, _ := k.renewalInfos.Load(name)
	a, _ := stored.(renewalInfo)
	return a
}

// earlyRenewalWarning returns a warning if the CA wants cert replaced early, and "" otherwise.
func (k *Renewer) earlyRenewalWarning(cert tlsdomain.Certificate, now time.Time) string {
	if a := k.renewalInfoFor(cert.Name); a.chain != cert.Chain || !a.isEarly(cert, now) {
		return ""
	}
	return "the CA asks for the certificate for " + cert.Name + " to be replaced early, and may have revoked it. The servers are requesting a new one. To check the progress, run parleyd domain"
}

// fetchRenewalWindow requests the renewal window for cert and returns it with the delay until the next poll. The window
// is zero if the CA doesn't support renewal information.
func fetchRenewalWindow(
	ctx context.Context, d *tlsdomain.Domain, cert tlsdomain.Certificate,
) (_ renewalWindow, pause time.Duration, _ error) {
	client, err := newClient(d)
	if err != nil {
		return renewalWindow{}, 0, err
	}
	defer client.HTTPClient.CloseIdleConnections()
	get := func(url string, into any) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return err
		}
		request.Header.Set("User-Agent", client.UserAgent)
		answer, err := client.HTTPClient.Do(request)
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		pause = retryAfter(answer.Header.Get("Retry-After"))
		if answer.StatusCode != http.StatusOK {
			return fmt.Errorf("HTTP status %d", answer.StatusCode)
		}
		return json.NewDecoder(io.LimitReader(answer.Body, maxChainBytes)).Decode(into)
	}
	var directory struct{ RenewalInfo string }
	if err := get(d.Directory, &directory); err != nil || directory.RenewalInfo == "" {
		return renewalWindow{}, maxPollInterval, err
	}
	var info struct{ SuggestedWindow renewalWindow }
	id, err := renewalID(cert)
	if err == nil {
		err = get(strings.TrimSuffix(directory.RenewalInfo, "/")+"/"+id, &info)
	}
	return info.SuggestedWindow, pause, err
}

func retryAfter(header string) time.Duration {
	pause := maxPollInterval
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
		pause = time.Duration(seconds) * time.Second
	} else if date, err := http.ParseTime(header); err == nil {
		pause = time.Until(date)
	}
	return min(max(pause, minPollInterval), maxPollInterval)
}

// renewalID returns the certificate's identifier, which consists of its authority key ID and its DER-encoded serial
// number (RFC 9773, section 4.1).
func renewalID(cert tlsdomain.Certificate) (string, error) {
	pair, err := tls.X509KeyPair([]byte(cert.Chain), []byte(cert.Key))
	if err != nil {
		return "", err
	}
	var serial asn1.RawValue
	der, _ := asn1.Marshal(pair.Leaf.SerialNumber) // marshalling an integer can't fail
	_, err = asn1.Unmarshal(der, &serial)
	return base64.RawURLEncoding.EncodeToString(pair.Leaf.AuthorityKeyId) + "." +
		base64.RawURLEncoding.EncodeToString(serial.Bytes), err
}
