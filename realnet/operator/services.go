package operator

import (
	"context"
	"errors"

	"parley/core/chat"
	"parley/realnet/internal/mailworker"
	"parley/realnet/internal/ssoworker"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// ExternalServices describes the external resources that a cluster uses. A restored cluster shares them with its
// ancestor (the cluster that it was restored from) until the operator confirms the restore: see chat.ConfirmRestore.
type ExternalServices struct {
	// Bucket is the object store for attachments. Its Since field is not filled in.
	Bucket chat.Bucket
	Domain string // empty if the cluster has no domain

	// BucketInherited and DomainInherited mean that the resource belongs to the ancestor. A bucket folder can be
	// inherited even while the bucket's URL is empty.
	BucketInherited, DomainInherited bool

	// PushInherited means that push notifications are paused, because the key and the subscriptions may be the
	// ancestor's.
	PushInherited bool
	// KeysInherited means that the restore is unconfirmed, whether or not the cluster has a domain. The cluster then
	// doesn't revoke keys, which may be the ancestor's even under another domain name, and doesn't delete the
	// ancestor's backups.
	KeysInherited bool

	// ProviderInherited means that SSO sessions aren't renewed, because that would use up the ancestor's refresh
	// tokens.
	ProviderInherited bool

	// ScheduledInherited means that scheduled messages and reminders that the ancestor may also send are held back.
	ScheduledInherited bool

	// MailInherited means that no email is sent, because the ancestor may send the same messages.
	MailInherited bool
}

// ReadExternalServices returns the cluster's external resources, as reported by the server running in dir.
func ReadExternalServices(ctx context.Context, dir string) (ExternalServices, error) {
	home, err := serverdir.LoadHome(dir)
	if err != nil {
		return ExternalServices{}, err
	}
	r, err := callOnce(ctx, dir, wire.AdminClient.Outside, &wire.OutsideRequest{})
	b := chat.Bucket{URL: r.GetBucket(), Folder: r.GetBucketFolder(), Epoch: r.GetBucketEpoch()}
	return ExternalServices{
		b, r.GetDomain(), b.Folder != "" && b.Epoch != home.Epoch, r.GetDomainInherited(), r.GetPushInherited(),
		r.GetKeysInherited(),
		r.GetProviderInherited(), r.GetScheduledInherited(), r.GetMailInherited(),
	}, err
}

// TryBucket asks the server running in dir to list a bucket with its own credentials. If write is set, the server also
// stores, reads and deletes a small object. problem is empty if every step succeeds.
func TryBucket(ctx context.Context, dir, url string, write bool) (problem string, err error) {
	cc, err := dialChecked(ctx, dir)
	if err != nil {
		return "", err
	}
	defer cc.Close()
	reply, err := wire.NewAdminClient(cc).TryBucket(ctx, &wire.TryBucketRequest{Url: url, Write: write})
	if err != nil {
		return "", convertError(err, errors.New("the server did not finish testing the bucket"))
	}
	return reply.GetProblem(), nil
}

// ErrRestoreUnconfirmed means that a restored cluster has rejected an operation that would harm the cluster it was
// restored from.
var ErrRestoreUnconfirmed = errors.New("this cluster was restored from another one, which may still use these keys")

// RevokeDomain asks the server running in dir to revoke all of the cluster's certificates and deactivate its CA
// account. done has a sentence for each step that succeeded, even if there is an error. The cluster keeps its keys, so
// the call can be retried.
func RevokeDomain(ctx context.Context, dir string) (done []string, err error) {
	cc, err := dialChecked(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	reply, err := wire.NewAdminClient(cc).RevokeDomain(ctx, &wire.RevokeDomainRequest{})
	switch {
	case err != nil:
		err = convertError(err, errors.New("timed out while waiting for the CA"))
	case reply.GetUnconfirmed():
		err = ErrRestoreUnconfirmed
	case reply.GetProblem() != "":
		err = errors.New(reply.GetProblem())
	}
	return reply.GetDone(), err
}

// QueryMail returns the SMTP relay of the server that runs in dir, and performs the requested tests.
func QueryMail(ctx context.Context, dir string, request *wire.MailRequest) (chat.MailRelay, *wire.MailReply, error) {
	cc, err := dialChecked(ctx, dir)
	if err != nil {
		return chat.MailRelay{}, nil, err
	}
	defer cc.Close()
	ctx, cancel := context.WithTimeout(ctx, readTimeout+mailworker.TestTimeout(request))
	defer cancel()
	reply, err := wire.NewAdminClient(cc).Mail(ctx, request)
	if err != nil {
		return chat.MailRelay{}, nil, convertError(err, ErrNoMajority)
	}
	if request.GetProgress() {
		return chat.MailRelay{}, reply, nil
	}
	relay, err := mailworker.DecodeRelay(reply.GetRelay())
	return relay, reply, err
}

// QuerySSO queries the server running in dir about SSO. It changes nothing in the cluster.
func QuerySSO(ctx context.Context, dir string, request *wire.ProviderRequest) (*wire.ProviderReply, error) {
	cc, err := dialChecked(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	ctx, cancel := context.WithTimeout(ctx, readTimeout+ssoworker.SignInTimeout)
	defer cancel()
	reply, err := wire.NewAdminClient(cc).Provider(ctx, request)
	if err != nil {
		return nil, convertError(err, ErrNoMajority)
	}
	return reply, nil
}
