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
	"parley/realnet/internal/buildinfo"
)

// NewKey draws a key for an account or a certificate, as PEM.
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
	return nil, refusal(
		"the cluster's key for the CA cannot be read. Turn the domain off with parleyd domain off, and set it again",
	)
}

// refusal is a failure that asking again soon would not mend. It says what to do.
type refusal string

func (r refusal) Error() string { return string(r) }

const requestWithin = 20 * time.Second

func newClient(d *chat.Domain) (*acme.Client, error) {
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
		Key: key, DirectoryURL: d.Directory, UserAgent: "parley/" + buildinfo.Version(), RetryBackoff: retrySoon,
		HTTPClient: &http.Client{Transport: transport, Timeout: requestWithin},
	}, nil
}

// retrySoon repeats a request after a stale nonce or a hiccup. Longer pauses are the cluster's to keep.
func retrySoon(tries int, _ *http.Request, answer *http.Response) time.Duration {
	if tries > 5 || answer.StatusCode == http.StatusTooManyRequests || answer.Header.Get("Retry-After") != "" {
		return 0
	}
	return time.Duration(tries) * 100 * time.Millisecond
}

// reservedNames belong to nobody (RFC 2606, RFC 6761, RFC 8375), so a public CA is not asked for them.
var reservedNames = strings.Fields(
	"example.com example.net example.org example test invalid localhost local internal home.arpa",
)

func isReserved(name string) bool {
	return slices.ContainsFunc(reservedNames, func(r string) bool { return strings.HasSuffix("."+name, "."+r) })
}

// noProxy is part of the advice on records. A proxy that ends TLS cannot pass the challenge on.
const noProxy = `A record must not lead through a proxy: at Cloudflare, choose "DNS only"`

// obtain orders a certificate. publish must return only when all servers can answer the challenge with that token.
func obtain(
	ctx context.Context, d *chat.Domain, name string, publish func(token string) error,
) (chat.UpdateOrder, error) {
	var none chat.UpdateOrder
	if d.Directory == chat.LetsEncrypt && isReserved(name) {
		return none, refusal("Let's Encrypt issues none for examples and private names. " +
			"Choose a name of your own, or a private CA: parleyd domain set NAME --acme-directory URL")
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
	return issued(name, chain, keyPEM)
}

// authorize proves control of a name by TLS-ALPN-01 (RFC 8737), which needs no port but 443.
func authorize(ctx context.Context, client *acme.Client, url string, publish func(token string) error) error {
	authorization, err := client.GetAuthorization(ctx, url)
	if err != nil || authorization.Status == acme.StatusValid {
		return err
	}
	i := slices.IndexFunc(authorization.Challenges, func(c *acme.Challenge) bool {
		return c.Type == "tls-alpn-01" && len(c.Token) <= maxError
	})
	if i < 0 {
		return refusal("the CA does not offer the challenge tls-alpn-01. Turn that on at the CA")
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
	maxChain     = 64 << 10
	shortestLife = 10 * time.Second
)

// issued checks what the CA has sent, because it replaces a certificate that works.
func issued(name string, ders [][]byte, key string) (chat.UpdateOrder, error) {
	var chain []byte
	for _, der := range ders {
		chain = append(chain, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
	pair, err := tls.X509KeyPair(chain, []byte(key))
	switch {
	case err != nil:
	case len(chain) > maxChain:
		err = fmt.Errorf("its chain has %d bytes", len(chain))
	case pair.Leaf.NotAfter.Sub(pair.Leaf.NotBefore) < shortestLife:
		err = fmt.Errorf("it lasts less than %v", shortestLife)
	default:
		err = pair.Leaf.VerifyHostname(name)
	}
	if err != nil {
		return chat.UpdateOrder{},
			refusal(fmt.Sprintf("the CA has sent a certificate that cannot be used (%s). Check the CA",
				oneLine(err.Error())))
	}
	return chat.UpdateOrder{Chain: string(chain), Key: key, NotBeforeMs: pair.Leaf.NotBefore.UnixMilli(),
		NotAfterMs: pair.Leaf.NotAfter.UnixMilli()}, nil
}

// explain turns the failure of an order into what went wrong, and what to do next.
func explain(err error, directory, name string) chat.UpdateOrder {
	if r, ok := errors.AsType[refusal](err); ok {
		return chat.UpdateOrder{Error: string(r)}
	}
	failed := func(away bool, format, detail string) chat.UpdateOrder {
		return chat.UpdateOrder{Error: fmt.Sprintf(format, oneLine(detail), name, directory), Away: away}
	}
	if invalid, ok := errors.AsType[*acme.AuthorizationError](err); ok {
		return failed(false,
			"the CA could not validate the name (%s). Check the DNS records of %[2]s, and that the CA reaches port 443 at each of "+
				"their addresses, from all countries. "+noProxy+". Then parleyd domain renew tries at once",
			detailOf(errors.Join(invalid.Errors...)))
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
	case limited || (answered && problem.StatusCode == http.StatusTooManyRequests):
		u = failed(false, "a rate limit of the CA is reached (%[1]s). The servers wait as long as the CA asks",
			detailOf(err))
	case answered && problem.StatusCode < 500 && problem.ProblemType != "":
		u = failed(false,
			"the CA refuses (%[1]s). Remove that cause, and run parleyd domain renew; or choose another name or CA with parleyd domain set NAME",
			detailOf(err))
	default:
		u = failed(true,
			"no CA answers at %[3]s (%[1]s). Check that address, and that this server may reach it. The servers keep trying",
			detailOf(err))
	}
	u.HoldNs = int64(hold)
	return u
}

// detailOf prefers the CA's own sentence.
func detailOf(err error) string {
	problem, ok := errors.AsType[*acme.Error](err)
	switch {
	case err == nil:
		return "it gives no reason"
	case !ok:
		return err.Error()
	case problem.ProblemType == "":
		return fmt.Sprint("HTTP status ", problem.StatusCode)
	}
	return problem.Detail
}

const maxError = 300

// oneLine makes a CA's text fit for terminals and logs.
func oneLine(text string) string {
	words := strings.FieldsFunc(strings.ToValidUTF8(text, "?"), func(r rune) bool {
		return unicode.IsSpace(r) || !unicode.IsPrint(r)
	})
	return fmt.Sprintf("%.*s", maxError, strings.Join(words, " "))
}
