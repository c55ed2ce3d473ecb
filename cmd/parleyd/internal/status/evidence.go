package status

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"sync"

	"parley/internal/health"
	"parley/realnet"
	"parley/realnet/trust"
)

// This file collects the input for the cluster's health verdict: the servers' status reports, and the reasons why other
// servers sent none.

// connClosedPattern matches the errors of a connection that was accepted and then closed. It matches text, because gRPC
// doesn't preserve error values.
var connClosedPattern = regexp.MustCompile(`EOF|connection reset|broken pipe|forcibly closed|server preface|tls:`)

// noteFailures classifies the errors from querying addresses and adds them to the evidence.
func noteFailures(ctx context.Context, e *health.Evidence, addresses []string, errs []error) {
	failures := make([]health.Failure, len(errs))
	var asking sync.WaitGroup
	for i, err := range errs {
		if err != nil {
			asking.Go(func() { failures[i] = classifyFailure(ctx, addresses[i], err) })
		}
	}
	asking.Wait()
	for i, address := range addresses {
		if errs[i] != nil {
			e.Failures[address] = failures[i]
		}
		if realnet.IsDNSFailing(ctx, address) {
			e.DNSFailing = append(e.DNSFailing, address)
		}
	}
}

func classifyFailure(ctx context.Context, address string, err error) health.Failure {
	switch text := err.Error(); {
	case strings.Contains(text, "lookup "):
		// Check DNS errors first, because they may quote the name server's "connection refused".
		return health.NoResponse
	case errors.As(err, new(*trust.TLSError)):
		return health.Unverified
	case strings.Contains(text, "refused"):
		return health.Refused
	case !connClosedPattern.MatchString(text):
		return health.NoResponse
	}
	switch realnet.QueryDiskFailure(ctx, address) {
	case realnet.DiskHasErrors:
		return health.HasDiskErrors
	case realnet.DiskIsFull:
		return health.HasNoSpace
	}
	return health.Refused
}

// addReport adds a server's report to the evidence, replacing any earlier report from the same server.
func addReport(e *health.Evidence, a Answer) {
	for i, r := range e.Reports {
		if r.GetId() == a.GetId() {
			e.Reports[i] = a.StatusReply
			return
		}
	}
	e.Reports = append(e.Reports, a.StatusReply)
}

// hasHiddenServer reports whether a server didn't respond to this machine, but is running according to its peers.
func (v *View) hasHiddenServer() bool {
	return slices.ContainsFunc(v.Members, func(m MemberView) bool { return m.isDown() && m.isRunning })
}

// refresh queries the responding servers again, because their first reports may predate the failure of a server
// that never responded.
func refresh(ctx context.Context, e *health.Evidence, addresses []string, keys trust.ClusterKeys) {
	answers, _ := AskEach(ctx, addresses, map[string]bool{}, keys)
	for _, a := range answers {
		if string(a.GetCluster()) == string(e.Reports[0].GetCluster()) {
			addReport(e, a)
		}
	}
}
