package certs

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/acme"

	"parley/core/chat/tlsdomain"
)

// Revoke invalidates the domain's keys after a compromise. It returns a description of each step that succeeded, and is
// safe to retry.
//
// It deactivates the ACME account first, so that an attacker can't order more certificates meanwhile. It then revokes
// each certificate using the certificate's own key, which needs no account and proves to the CA that the key is
// compromised (RFC 8555, section 7.6).
func (c *Cluster) Revoke(ctx context.Context) (done []string, err error) {
	d, _ := c.Domain()
	if d == nil {
		return nil, nil
	}
	var problems []string
	if text, err := deactivateAccount(ctx, d); err != nil {
		problems = append(problems, fmt.Sprintf("deactivate the account at %s: %s",
			d.Directory, sanitizeCAText(errorDetail(err))))
	} else {
		done = append(done, text)
	}
	if latest, _ := c.Domain(); latest != nil { // an order may have completed meanwhile
		d = latest
	}
	for _, cert := range d.Certificates {
		if cert.Chain == "" || cert.NotAfterMs < time.Now().UnixMilli() {
			continue
		}
		if err := revokeCertificate(ctx, *d, cert); err != nil {
			problems = append(problems, fmt.Sprintf("revoke the certificate of %s at %s: %s",
				cert.Name, cert.Directory, sanitizeCAText(errorDetail(err))))
		} else {
			done = append(done, "Revoked the certificate for "+cert.Name+".")
		}
	}
	if problems != nil {
		err = errors.New(strings.Join(problems, "; "))
	}
	return done, err
}

func deactivateAccount(ctx context.Context, d *tlsdomain.Domain) (done string, _ error) {
	if len(d.Certificates) == 0 || (d.Directory == tlsdomain.LetsEncrypt && allReserved(d)) {
		return "The cluster has never requested a certificate from the CA.", nil
	}
	client, err := newClient(d)
	if err != nil {
		return "", err
	}
	defer client.HTTPClient.CloseIdleConnections()
	account, err := client.GetReg(ctx, "") // DeactivateReg would report any lookup failure as a missing account
	problem, _ := errors.AsType[*acme.Error](err)
	switch {
	case errors.Is(err, acme.ErrNoAccount):
		return "the CA has no account with the cluster's key. If it has issued certificates, an attacker may have changed that key: contact the CA", nil
	case problem != nil && strings.HasSuffix(problem.ProblemType, ":unauthorized"):
		// The account is already deactivated (RFC 8555, section 7.3.6).
		err = nil
	case err == nil && account.Status != acme.StatusDeactivated:
		client.KID = acme.KeyID(account.URI)
		err = client.DeactivateReg(ctx)
	}
	return "Deactivated the account at " + d.Directory + ".", err
}

func allReserved(d *tlsdomain.Domain) bool {
	return !slices.ContainsFunc(d.Certificates, func(c tlsdomain.Certificate) bool { return !isReserved(c.Name) })
}

func revokeCertificate(ctx context.Context, d tlsdomain.Domain, cert tlsdomain.Certificate) error {
	d.Directory = cert.Directory
	d.AccountKey = cert.Key
	client, err := newClient(&d)
	leaf, _ := pem.Decode([]byte(cert.Chain))
	if err != nil || leaf == nil {
		return errors.New("it cannot be read")
	}
	defer client.HTTPClient.CloseIdleConnections()
	return client.RevokeCert(ctx, client.Key, leaf.Bytes, acme.CRLReasonKeyCompromise)
}
