package webpush

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/core/replica"
	"parley/internal/sys/bounded"
)

const (
	maxResponseHeader = 16 << 10
	maxResponseBody   = 4 << 10
	maxRetryAfter     = time.Hour
)

// classifyResponse converts a push service's response into the outcome of a notification. The Why field appears in logs
// and in the status, and a service may quote the secret endpoint, so no free text from the response is included.
func classifyResponse(host string, resp *http.Response, now time.Time) replica.NotificationDone {
	// The status code is valid even if reading the body fails. Reading the body lets the connection be reused.
	body, _ := bounded.Head(resp.Body, maxResponseBody)
	status := resp.StatusCode
	if status/100 == 2 {
		return classifySuccess(host, resp.Header, now)
	}
	done := failedOutcome("%s answered %s%s", host, strings.TrimSpace(fmt.Sprint(status, " ", http.StatusText(status))),
		errorCode(body))
	switch {
	case status == http.StatusNotFound, status == http.StatusGone:
		done.Outcome = replica.Gone
	case status == http.StatusRequestEntityTooLarge:
		done.Outcome = replica.TooLong
	case status == http.StatusTooManyRequests, status == http.StatusServiceUnavailable,
		status == http.StatusNotAcceptable: // Microsoft's equivalent of 429
		done.RetryAfter = retryAfter(resp.Header.Get("Retry-After"), now)
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		done.Why += "; check the server's clock, or turn notifications off and on again on the device"
	case status/100 == 3:
		done.Why += "; redirects are not followed"
	}
	return done
}

// classifySuccess classifies a 2xx response. Microsoft's service also sends one for a notification that it discards,
// and says so in a header, which has two names.
func classifySuccess(host string, header http.Header, now time.Time) replica.NotificationDone {
	switch strings.ToLower(cmp.Or(header.Get("X-WNS-Status"), header.Get("X-WNS-NotificationStatus"))) {
	case "channelthrottled":
		done := failedOutcome("%s is throttling notifications to this device", host)
		done.RetryAfter = retryAfter(cmp.Or(header.Get("X-WNS-Continue-After"), header.Get("Retry-After")), now)
		return done
	case "dropped":
		return replica.NotificationDone{Outcome: replica.Dropped,
			Why: host + " dropped the notification; check that the device is online and allows the browser's notifications"}
	}
	return replica.NotificationDone{Outcome: replica.Accepted}
}

// appleReasons lists the known error reasons in Apple's responses.
var appleReasons = strings.Fields(`BadAuthorizationHeader BadDeviceToken BadJwtToken BadPath BadTtl BadUrgency BadVapidPublicKey BadWebPushRequest
	BadWebPushToken BadWebPushTopic ExpiredToken IdleTimeout InternalServerError MethodNotAllowed PayloadTooLarge ServiceUnavailable Shutdown
	TooManyRequests Unregistered VapidPkHashMismatch`)

// errorCode extracts Apple's reason, such as BadJwtToken, or Mozilla's error number from a response body.
func errorCode(body []byte) string {
	var answer struct {
		Reason string
		Errno  uint16
	}
	_ = json.Unmarshal(body, &answer) // other services respond with text or HTML
	switch {
	case slices.Contains(appleReasons, answer.Reason):
		return " (" + answer.Reason + ")"
	case answer.Errno != 0:
		return fmt.Sprintf(" (errno %d)", answer.Errno)
	}
	return ""
}

// retryAfter parses a Retry-After header, which holds seconds or a date. It returns 0 for anything else, which lets the
// replica choose the delay.
func retryAfter(header string, now time.Time) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
	if date, err := http.ParseTime(header); err == nil {
		return min(max(date.Sub(now), 0), maxRetryAfter)
	}
	return 0
}

// describeRequestError describes a request that got no response, as the rest of a sentence that begins with the
// service's host. It doesn't include the text of err, in which net/http may quote a malformed response.
func describeRequestError(err error) string {
	var (
		private     privateAddressError
		op          *net.OpError
		dns         *net.DNSError
		certificate *tls.CertificateVerificationError
		system      *os.SyscallError
		network     net.Error
	)
	switch {
	case errors.As(err, &private):
		return private.Error()
	case errors.Is(err, context.Canceled):
		return "had not responded when the server stopped sending"
	case errors.As(err, &op) && op.Op == "proxyconnect":
		return "cannot be reached, because the proxy in HTTPS_PROXY is unreachable"
	case errors.As(err, &dns):
		return "cannot be found in DNS; check the server's resolver"
	case errors.As(err, &certificate):
		return "has a certificate that the server does not accept; check the server's clock and root certificates"
	case errors.As(err, &network) && network.Timeout():
		return "did not respond in time; check that the server can connect to it"
	case errors.As(err, &system):
		return "cannot be reached: " + system.Err.Error()
	}
	return "sent no valid response: it closed the connection or doesn't speak HTTP, or a proxy rejected the request"
}
