package problem

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"parley/core/session"
	"parley/internal/terminal/exit"
	"parley/realnet/client"
	"parley/realnet/trust"
)

// NoAnswer is the Reason for a server that is slow or hung.
const NoAnswer = "timed out"

// networkCauses maps parts of the errors from gRPC, which flattens them into text, to a short cause. isOutage is false
// if waiting is unlikely to help.
var networkCauses = []struct {
	parts    []string
	cause    string
	isOutage bool
}{
	{[]string{"connection refused"}, "connection refused", true},
	{[]string{"no route to", "network is unreachable"}, "network unreachable", true},
	{[]string{"no such host", "produced zero addresses"}, "unknown host", false},
	{[]string{"closed network connection"}, NoAnswer, true}, // gRPC timed out and closed the connection
	{[]string{"server preface", "HTTP/1.1 header"}, "not a Parley server", false},
	{[]string{"i/o timeout", "deadline exceeded"}, NoAnswer, true},
	{[]string{"connection reset", "broken pipe", "EOF"}, "connection lost", true},
	{[]string{"rpc error", "transport:", "dial tcp"}, "connection failed", true},
}

// Reason returns a short explanation of why a server cannot be reached.
func Reason(err error) string {
	reason, _ := classify(err)
	return reason
}

func classify(err error) (reason string, isOutage bool) {
	if wrong, ok := errors.AsType[*trust.TLSError](err); ok {
		return wrong.Reason(), false
	}
	text := Cause(err)
	for _, known := range networkCauses {
		if slices.ContainsFunc(known.parts, func(part string) bool { return strings.Contains(text, part) }) {
			return known.cause, known.isOutage
		}
	}
	return text, false
}

// Reasons lists the unreachable servers, grouped by reason.
func Reasons(list []client.Unreachable) string {
	var reasons []string
	servers := map[string][]string{}
	for _, u := range list {
		why := Reason(u.Err)
		if !slices.Contains(reasons, why) {
			reasons = append(reasons, why)
		}
		servers[why] = append(servers[why], u.Server)
	}
	for i, why := range reasons {
		reasons[i] = strings.Join(servers[why], ", ") + " (" + why + ")"
	}
	return strings.Join(reasons, "; ")
}

// PersistentReasons is like Reasons, but omits ordinary outages, and starts with a colon unless it is empty.
func PersistentReasons(list []client.Unreachable) string {
	lasting := slices.DeleteFunc(slices.Clone(list), func(u client.Unreachable) bool {
		_, isOutage := classify(u.Err)
		return isOutage
	})
	if len(lasting) == 0 {
		return ""
	}
	return ": " + Reasons(lasting)
}

// NoServer returns the error to report when no server responds.
func NoServer(list []client.Unreachable) *Error {
	for _, u := range list {
		if p := Obstacle(u.Err); p != nil {
			return p
		}
	}
	p := Refusal(session.NotApplied, "E_UNAVAILABLE", Details{})
	p.Text = "cannot reach any server: " + Reasons(list)
	p.noServer = true
	return p
}

// Cause returns the text of the innermost wrapped error, which is the part that users need.
func Cause(err error) string {
	for {
		inner := errors.Unwrap(err)
		if inner == nil {
			text := err.Error()
			if _, inner, ok := strings.CutLast(text, "desc = "); ok { // gRPC nests errors in the message text
				text = strings.Trim(inner, `"`)
			}
			return text
		}
		err = inner
	}
}

// Obstacle returns an *Error if err keeps this client from using a cluster that may be healthy, such as a TLS failure
// or an unreachable leader. Otherwise it returns nil.
func Obstacle(err error) *Error {
	p := &Error{Exit: exit.NotApplied, Class: "not applied", Code: "E_UNAVAILABLE"}
	var leader *client.LeaderError
	switch {
	case errors.As(err, &p.TLS):
	case errors.Is(err, client.ErrOlderEpoch):
		p.Exit = exit.Protocol
		p.Text = err.Error()
		p.Hint = "start the restored cluster, or run parley join with an invite to it. For another cluster, use another --profile"
		return p
	case errors.Is(err, client.ErrTooStale):
		p.Text = err.Error()
		p.Hint = "run parley status to check the servers"
		return p
	case errors.As(err, &leader):
		p.Text = fmt.Sprintf("cannot reach the leader at %s: %s",
			leader.Server, Reason(leader.Err))
		p.Hint = "every server must be reachable at its advertised address; run parley status to check"
		return p
	default:
		return nil
	}
	p.Exit = exit.Protocol // retrying can't make a key trusted
	p.Text = p.TLS.Error()
	accept := fmt.Sprintf("parley join '%v'", InvitationTo(p.TLS))
	switch p.TLS.Problem {
	case trust.NoTLS:
		p.Hint = "this is not a Parley server, or it runs with --insecure. On a trusted network and without an invite, --insecure allows an unencrypted connection"
		if p.TLS.Want != (trust.Key{}) {
			p.Hint = "the server was downgraded, or someone is impersonating it. Contact the server operator"
		}
	case trust.UnknownKey:
		p.Hint = "if parleyd status shows this key on that server, run  " + accept
	case trust.OtherCluster:
		p.Hint = "the address is wrong, the cluster was recreated or restored, or someone is impersonating it. Ask the operator for an invite, then run parley join"
	case trust.ChangedKey:
		p.Hint = "the server was reinstalled, or someone is impersonating it. Only if parleyd status shows the new key on that server, run  " + accept
	}
	return p
}

// IsKeyMismatch reports whether err says that a server presented a key different from its known one.
func IsKeyMismatch(err error) bool {
	wrong, ok := errors.AsType[*trust.TLSError](err)
	return ok && (wrong.Problem == trust.OtherCluster || wrong.Problem == trust.ChangedKey)
}

// InvitationTo returns an invite that trusts the key that the server presented.
func InvitationTo(e *trust.TLSError) trust.Invitation {
	return trust.Invitation{Servers: []string{e.Server}, Keys: []trust.Key{e.Got}}
}
