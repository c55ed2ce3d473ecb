package bucket

import (
	"crypto/tls"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"github.com/minio/minio-go/v7"
)

// requestError is a user-facing description of a failed request. It doesn't wrap the library's error, which may quote
// the request.
type requestError struct {
	text          string
	code          string // S3 error code, if any
	transient     bool   // a retry may succeed
	isServiceBusy bool   // the service asked for a retry after a longer delay
	timedOut      bool   // a retry may succeed, but would take as long again
}

func (f *requestError) Error() string { return f.text }

var errNotS3 = errors.New("the server at that address is not an S3 service: check the host and the port")

// remedies maps the S3 error codes that an operator can fix to advice.
var remedies = map[string]string{
	"NoSuchBucket":                 "the bucket does not exist: create it, or correct the URL",
	"AccessDenied":                 "access is denied: the key needs permission to list, read, write and delete objects",
	"InvalidAccessKeyId":           "the service does not recognise the access key: check " + accessKeyIDVar,
	"SignatureDoesNotMatch":        "the secret key is wrong: check " + secretKeyVar,
	"ExpiredToken":                 "the credentials have expired: renew them",
	"RequestTimeTooSkewed":         "this machine's clock differs too much from the service's: correct the clock",
	"AuthorizationHeaderMalformed": "the region is wrong: specify it in the URL, as ?region=REGION",
	"InvalidRegion":                "the region is wrong: specify it in the URL, as ?region=REGION",
	"PermanentRedirect":            "the bucket is at another host or in another region: correct the URL",
	"InvalidObjectState":           "the object was archived: restore it at the service, and remove the lifecycle rule that archives objects",
	"BadDigest":                    "the data was corrupted in transit",
	"XAmzContentSHA256Mismatch":    "the data was corrupted in transit",
}

// translateError converts an error from the S3 library into a requestError.
func (b *Bucket) translateError(err error, k accessKeys) *requestError {
	if refusal, is := errors.AsType[minio.ErrorResponse](err); is {
		return translateErrorResponse(refusal, k)
	}
	if request, is := errors.AsType[*url.Error](err); is {
		err = request.Err
	}
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, garbled := errors.AsType[*xml.SyntaxError](err)
	switch slow, is := errors.AsType[net.Error](err); {
	case is && slow.Timeout():
		return &requestError{text: fmt.Sprintf("it has not responded for %v", b.idleTimeout), timedOut: true}
	case errors.Is(err, errNotS3) || garbled || err == io.EOF:
		return &requestError{text: errNotS3.Error()}
	case errors.Is(err, io.ErrUnexpectedEOF) || strings.HasPrefix(err.Error(), "Connection closed by foreign host"):
		return &requestError{text: "it has closed the connection", transient: true}
	}
	return &requestError{text: printable(k.redact(err.Error())) + networkRemedy(err), transient: !untrusted}
}

// networkRemedy returns advice to append to the error of a request that didn't reach the service, or "".
func networkRemedy(err error) string {
	op, _ := errors.AsType[*net.OpError](err)
	switch {
	case op != nil && op.Op == "proxyconnect":
		return ": check the proxy in HTTPS_PROXY or HTTP_PROXY"
	case errors.As(err, new(*net.DNSError)):
		return ": check the host in the URL, and this machine's DNS"
	case op != nil && op.Op == "dial":
		return ": check the host and the port in the URL, that the service is running, and that no firewall is in the way"
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return ": check the host in the URL and this machine's clock, or set SSL_CERT_FILE to a private CA's root certificate"
	case errors.Is(err, http.ErrSchemeMismatch):
		return ": check the port in the URL"
	}
	return ""
}

// IsCredentialsError reports whether different credentials might fix an error. It takes the error's text because that is
// all that servers pass on.
func IsCredentialsError(problem string) bool {
	return strings.Contains(problem, "AWS_") || strings.Contains(problem, "credentials") ||
		strings.Contains(problem, "(AccessDenied)")
}

func translateErrorResponse(r minio.ErrorResponse, k accessKeys) *requestError {
	f := &requestError{code: r.Code}
	// These codes can arrive in a "200 OK" response when a multipart upload is completed.
	hasBusyCode := r.Code == "InternalError" || r.Code == "SlowDown" ||
		r.Code == "ServiceUnavailable" || r.Code == "OperationAborted"
	// A load balancer responds without an S3 error code.
	hasBusyStatus := slices.Contains([]int{http.StatusTooManyRequests, http.StatusBadGateway,
		http.StatusServiceUnavailable, http.StatusGatewayTimeout}, r.StatusCode)
	f.isServiceBusy = hasBusyCode || hasBusyStatus
	f.transient = f.isServiceBusy || r.StatusCode >= 500 || r.Code == "RequestTimeout" || r.Code == "BadDigest"
	switch remedy := remedies[r.Code]; {
	case remedy != "":
		f.text = fmt.Sprintf("%s (%s)", remedy, r.Code)
	case r.Code == "" || unicode.IsDigit(rune(r.Code[0])):
		// The body is an arbitrary web page that may quote the request, so don't show it.
		f.text = fmt.Sprintf("it answers %d %s", r.StatusCode, http.StatusText(r.StatusCode))
	default:
		f.text = "it answers " + printable(k.redact(r.Code+": "+r.Message))
	}
	return f
}

// printable reduces text from the service to one printable line of at most 200 characters.
func printable(text string) string {
	words := strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
	return fmt.Sprintf("%.200s", strings.Join(words, " "))
}
