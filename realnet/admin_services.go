package realnet

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// Outside implements wire.AdminServer.
func (a *admin) Outside(ctx context.Context, _ *wire.OutsideRequest) (*wire.OutsideReply, error) {
	reply, err := readLinearizable(ctx, a.server, func(s *chat.State) *wire.OutsideReply {
		b := s.Files().Bucket()
		r := &wire.OutsideReply{Bucket: b.URL, BucketFolder: b.Folder, BucketEpoch: b.Epoch}
		r.PushInherited = a.server.machine.Status().WebPush.Unconfirmed
		r.ProviderInherited = s.SSO().Provider().Issuer != "" && s.SSO().Provider().Epoch != a.server.home.Epoch
		r.ScheduledInherited = s.Schedules().AwaitsConfirmation(a.server.home.Fork())
		r.MailInherited = s.Mail().IsUnconfirmed(a.server.home.Epoch)
		if d := s.Certificates().Domain(); d != nil {
			r.Domain = d.Name
			r.DomainInherited = d.Inherited(a.server.home.Fork())
		}
		return r
	})
	if err == nil {
		reply.KeysInherited, err = a.server.isRestoreUnconfirmed(ctx)
	}
	return reply, err
}

// TryBucket implements wire.AdminServer.
func (a *admin) TryBucket(ctx context.Context, r *wire.TryBucketRequest) (*wire.TryBucketReply, error) {
	return &wire.TryBucketReply{Problem: worker.ErrorText(a.server.files.TryBucket(ctx, r.GetUrl(), r.GetWrite()))}, nil
}

// RevokeDomain implements wire.AdminServer.
func (a *admin) RevokeDomain(ctx context.Context, _ *wire.RevokeDomainRequest) (*wire.RevokeDomainReply, error) {
	outside, err := a.Outside(ctx, nil)
	if err != nil {
		return nil, err
	}
	if outside.GetKeysInherited() {
		return &wire.RevokeDomainReply{Unconfirmed: true}, nil
	}
	reply := new(wire.RevokeDomainReply)
	if reply.Done, err = a.server.certs.Revoke(ctx); err != nil {
		reply.Problem = worker.ErrorText(err)
	}
	return reply, nil
}

// isRestoreUnconfirmed reports whether the cluster was restored from another one and its audit log has no
// ConfirmRestore since then. Domain.Inherited isn't sufficient, because setting a new domain name clears it but keeps
// the ancestor's CA account and certificates.
func (s *Server) isRestoreUnconfirmed(ctx context.Context) (bool, error) {
	fork := s.home.Fork()
	if fork == 0 {
		return false, nil
	}
	isConfirmed, err := s.hasAuditRecord(ctx, fork, func(action chat.Action) bool {
		return action.Kind == chat.InfoOf(chat.ConfirmRestore{}).Name
	})
	return !isConfirmed, err
}

// Mail implements wire.AdminServer.
func (a *admin) Mail(ctx context.Context, r *wire.MailRequest) (*wire.MailReply, error) {
	reply, err := a.server.mailer.HandleAdminRequest(ctx, r)
	if err != nil || !r.GetListFailures() {
		return reply, err
	}
	reply.Failures, err = readLinearizable(ctx, a.server, func(*chat.State) *wire.MailFailureList {
		return wire.EncodeMailFailures(a.server.machine.MailFailures())
	})
	return reply, err
}

// TestMail implements wire.PeersServer.
func (s *Server) TestMail(ctx context.Context, r *wire.MailRequest) (*wire.MailTrial, error) {
	conn := connOf(ctx)
	if _, ok := s.memberWithKey(conn.shown()); !ok {
		conn.keepPace(ctx, 1)
		return nil, status.Error(codes.PermissionDenied, "only cluster members can request a test email")
	}
	s.guests.exemptFromLimits(conn)
	return s.mailer.Test(ctx, r), nil
}

// Provider implements wire.AdminServer.
func (a *admin) Provider(ctx context.Context, r *wire.ProviderRequest) (*wire.ProviderReply, error) {
	return a.server.provider.HandleAdminRequest(ctx, r)
}

const fileSurveyPageSize = 1000

// SurveyFiles implements wire.AdminServer.
func (a *admin) SurveyFiles(ctx context.Context, w *wire.SurveyFilesRequest) (*wire.FileSurvey, error) {
	r, err := a.server.queryUntilFinal(ctx, replica.SurveyFiles{After: chat.FileID(w.GetAfter()), Limit: fileSurveyPageSize})
	if err != nil {
		return nil, err
	}
	return wire.EncodeFileSurvey(r.Survey), nil
}

// CheckFiles implements wire.AdminServer.
func (a *admin) CheckFiles(w *wire.CheckFilesRequest, stream grpc.ServerStreamingServer[wire.CheckedFile]) error {
	return a.server.files.CheckFiles(w, stream)
}

// UploadFile implements wire.AdminServer. An operator's transfers, for imports and exports, need no device. They have no
// minimum rate, because an import may have to wait for its source.
func (a *admin) UploadFile(stream grpc.BidiStreamingServer[wire.UploadPart, wire.UploadReply]) error {
	if !a.transfers.TryRLock() {
		return a.server.files.StoppingError()
	}
	defer a.transfers.RUnlock()
	return a.server.files.UploadForOperator(stream)
}

// DownloadFile implements wire.AdminServer.
func (a *admin) DownloadFile(r *wire.DownloadRequest, stream grpc.ServerStreamingServer[wire.DownloadPart]) error {
	if !a.transfers.TryRLock() {
		return a.server.files.StoppingError()
	}
	defer a.transfers.RUnlock()
	return a.server.files.DownloadForOperator(r, stream)
}
