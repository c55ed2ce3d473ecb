package certs

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"

	"golang.org/x/crypto/acme"

	"parley/core/chat"
	"parley/core/chat/tlsdomain"
	"parley/internal/sys/bounded"
	"parley/realnet/internal/buildinfo"
)

// NewKey generates a PEM-encoded private key for an ACME account or a certificate.
func NewKey() string {
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader) // never fails
	der, _ := x509.MarshalPKCS8PrivateKey(key)
	return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
}

func parseKey(text string) (crypto.Signer, error) {
	if block, _ := pem.Decode([]byte(text)); block != nil {
		key, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
		if signer, ok := key.(*ecdsa.PrivateKey); ok {
			return signer, nil
		}
	}
	return nil, permanentError(
		"the cluster's key for the CA cannot be read. Turn the domain off with parleyd domain off, and set it again",
	)
}

// permanentError is a failure that a prompt retry won't fix. Its text tells the operator what to do.
type permanentError string

func (r permanentError) Error() string { return string(r) }

const requestTimeout = 20 * time.Second

func newClient(d *tlsdomain.Domain) (*acme.Client, error) {
	key, err := parseKey(d.AccountKey)
	if err != nil {
		return nil, err
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	roots.AppendCertsFromPEM([]byte(d.Root))
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: &tls.Config{RootCAs: roots}}
	return &acme.Client{
		Key: key, DirectoryURL: d.Directory, UserAgent: "parley/" + buildinfo.Version(), RetryBackoff: retryBackoff,
		HTTPClient: &http.Client{Transport: limitedTransport{transport}, Timeout: requestTimeout},
	}, nil
}

// limitedTransport limits the CA's responses, most of which the ACME client would read without a limit.
type limitedTransport struct{ *http.Transport }

func (t limitedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.Transport.RoundTrip(r)
	if err == nil {
		response.Body = bounded.NewReadCloser(response.Body, bounded.Config)
	}
	return response, err
}

// retryBackoff returns the ACME client's delay before retrying a request after a stale nonce or a transient error, or 0
// to give up. Longer delays are left to the cluster's replicated backoff.
func retryBackoff(tries int, _ *http.Request, answer *http.Response) time.Duration {
	if tries > 5 || answer.StatusCode == http.StatusTooManyRequests || answer.Header.Get("Retry-After") != "" {
		return 0
	}
	return time.Duration(tries) * 100 * time.Millisecond
}

// reservedNames are special-use domains (RFC 2606, RFC 6761, RFC 8375), for which no order is sent to a public CA.
var reservedNames = strings.Fields(
	"example.com example.net example.org example test invalid localhost local internal home.arpa",
)

func isReserved(name string) bool {
	return slices.ContainsFunc(reservedNames, func(r string) bool { return strings.HasSuffix("."+name, "."+r) })
}

// proxyAdvice is appended to advice about DNS records. A proxy that terminates TLS can't forward the challenge.
const proxyAdvice = "DNS records must not point to a proxy: at Cloudflare, choose \"DNS only\""

// orderCertificate obtains a certificate for name from the CA. publish must not return until all servers can respond to
// the challenge with the given token.
func orderCertificate(
	ctx context.Context, d *tlsdomain.Domain, name string, publish func(token string) error,
) (chat.UpdateOrder, error) {
	var none chat.UpdateOrder
	if d.Directory == tlsdomain.LetsEncrypt && isReserved(name) {
		return none, permanentError("Let's Encrypt doesn't issue certificates for example domains or private names. Use a domain that you own, or a private CA: parleyd domain set NAME --acme-directory URL")
	}
	client, err := newClient(d)
	if err != nil {
		return none, err
	}
	defer client.HTTPClient.CloseIdleConnections()
	if _, err := client.Register(ctx, &acme.Account{}, acme.AcceptTOS); err != nil &&
		!errors.Is(err, acme.ErrAccountAlreadyExists) {
		return none, err
	}
	order, err := client.AuthorizeOrder(ctx, acme.DomainIDs(name))
	if err != nil {
		return none, err
	}
	for _, url := range order.AuthzURLs {
		if err := authorize(ctx, client, url, publish); err != nil {
			return none, err
		}
	}
	if _, err := client.WaitOrder(ctx, order.URI); err != nil {
		return none, err
	}
	keyPEM := NewKey()
	key, _ := parseKey(keyPEM)
	request, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{DNSNames: []string{name}}, key)
	if err != nil {
		return none, err
	}
	chain, _, err := client.CreateCertFromOrder(ctx, order, request, true)
	if err != nil {
		return none, err
	}
	return validateIssuedChain(name, chain, keyPEM)
}

// authorize proves control of a name with the TLS-ALPN-01 challenge (RFC 8737), which needs only port 443.
func authorize(ctx context.Context, client *acme.Client, url string, publish func(token string) error) error {
	authorization, err := client.GetAuthorization(ctx, url)
	if err != nil || authorization.Status == acme.StatusValid {
		return err
	}
	i := slices.IndexFunc(authorization.Challenges, func(c *acme.Challenge) bool {
		return c.Type == "tls-alpn-01" && len(c.Token) <= maxErrorLength
	})
	if i < 0 {
		return permanentError("the CA doesn't offer the tls-alpn-01 challenge. Enable it at the CA")
	}
	if err := publish(authorization.Challenges[i].Token); err != nil {
		return err
	}
	if _, err := client.Accept(ctx, authorization.Challenges[i]); err != nil {
		return err
	}
	_, err = client.WaitAuthorization(ctx, url)
	return err
}

const (
	maxChainBytes   = 64 << 10
	minCertLifetime = 10 * time.Second
)

// validateIssuedChain checks the chain that the CA has issued, because it will replace a working certificate, and
// returns the command that stores it.
func validateIssuedChain(name string, ders [][]byte, key string) (chat.UpdateOrder, error) {
	var chain []byte
	for _, der := range ders {
		chain = append(chain, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
	pair, err := tls.X509KeyPair(chain, []byte(key))
	switch {
	case err != nil:
	case len(chain) > maxChainBytes:
		err = fmt.Errorf("its chain has %d bytes", len(chain))
	case pair.Leaf.NotAfter.Sub(pair.Leaf.NotBefore) < minCertLifetime:
		err = fmt.Errorf("it is valid for less than %v", minCertLifetime)
	default:
		err = pair.Leaf.VerifyHostname(name)
	}
	if err != nil {
		return chat.UpdateOrder{},
			permanentError(fmt.Sprintf("the CA sent a certificate that cannot be used (%s). Check the CA",
				sanitizeCAText(err.Error())))
	}
	return chat.UpdateOrder{Chain: string(chain), Key: key, NotBeforeMs: pair.Leaf.NotBefore.UnixMilli(),
		NotAfterMs: pair.Leaf.NotAfter.UnixMilli()}, nil
}

// describeOrderFailure converts the error of a failed order into a command whose message says what went wrong and what
// to do next.
func describeOrderFailure(err error, directory, name string) chat.UpdateOrder {
	if r, ok := errors.AsType[permanentError](err); ok {
		return chat.UpdateOrder{Error: string(r)}
	}
	failed := func(away bool, format, detail string) chat.UpdateOrder {
		return chat.UpdateOrder{Error: fmt.Sprintf(format, sanitizeCAText(detail), name, directory), Away: away}
	}
	if invalid, ok := errors.AsType[*acme.AuthorizationError](err); ok {
		return failed(false,
			"the CA could not validate the name (%s). Check the DNS records of %[2]s, and that port 443 at each of their addresses is reachable from all countries. "+
				proxyAdvice+". To retry immediately, run parleyd domain renew",
			errorDetail(errors.Join(invalid.Errors...)))
	}
	if invalid, ok := errors.AsType[*acme.OrderError](err); ok && invalid.Problem != nil {
		err = invalid.Problem
	}
	problem, answered := errors.AsType[*acme.Error](err)
	hold, limited := acme.RateLimit(err)
	var u chat.UpdateOrder
	switch {
	case errors.As(err, new(*tls.CertificateVerificationError)):
		u = failed(true,
			"the CA's own certificate is not trusted (%s). For a private CA: parleyd domain set NAME --acme-directory %[3]s --acme-root FILE",
			err.Error())
	case answered && isOrderingPaused(problem.Detail):
		// The link comes last, so that no punctuation is copied with it.
		u = failed(false,
			"the CA has paused orders for %[2]s, and waiting will not help. Fix the DNS records or port 443, open the CA's link in a browser, and then run parleyd domain renew. The CA said: %[1]s",
			problem.Detail)
	case limited || (answered && problem.StatusCode == http.StatusTooManyRequests):
		u = failed(false, "the CA's rate limit was reached (%[1]s). The servers will wait as long as the CA asks",
			errorDetail(err))
	case answered && problem.StatusCode < 500 && problem.ProblemType != "":
		u = failed(false,
			"the CA rejected the request (%[1]s). Fix the cause and run parleyd domain renew, or choose another name or CA with parleyd domain set NAME",
			errorDetail(err))
	default:
		u = failed(true,
			"no CA is responding at %[3]s (%[1]s). Check that address, and that this server can reach it. The servers keep retrying",
			errorDetail(err))
	}
	u.HoldNs = int64(hold)
	return u
}

// errorDetail returns the CA's own description of an error if there is one, and otherwise a generic one.
func errorDetail(err error) string {
	problem, ok := errors.AsType[*acme.Error](err)
	switch {
	case err == nil:
		return "no reason given"
	case !ok:
		return err.Error()
	case problem.ProblemType == "":
		return fmt.Sprint("HTTP status ", problem.StatusCode)
	}
	return problem.Detail
}

const (
	maxErrorLength = 300
	// maxLinkLength leaves room for a link that unpauses an account, which contains a signed list of names.
	maxLinkLength = 2000
)

// isOrderingPaused reports whether the CA has paused orders until someone opens a link, as Let's Encrypt does after
// many failed validations. It reports that as a rate limit, although waiting doesn't help.
func isOrderingPaused(detail string) bool {
	return strings.Contains(detail, "https://") && strings.Contains(strings.ToLower(detail), "unpause")
}

// sanitizeCAText sanitises and truncates text from a CA, so that it is safe to print in terminals and logs. It keeps the
// first link whole.
func sanitizeCAText(text string) string {
	words := strings.FieldsFunc(strings.ToValidUTF8(text, "?"), func(r rune) bool {
		return unicode.IsSpace(r) || !unicode.IsPrint(r)
	})
	line := strings.Join(words, " ")
	short := fmt.Sprintf("%.*s", maxErrorLength, line)
	before, rest, hasLink := strings.Cut(line, "https://")
	link, _, _ := strings.Cut("https://"+rest, " ")
	if !hasLink || len(link) > maxLinkLength || strings.Contains(short, link) {
		return short
	}
	return fmt.Sprintf("%.*s %s", maxErrorLength, strings.TrimSpace(before), link)
}
