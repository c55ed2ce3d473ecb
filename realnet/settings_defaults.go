package realnet

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/server/exposure"
	"parley/realnet/internal/datadir"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// A cluster that was created on loopback, or by an earlier version, stores `registration open` and `backup-every off`
// although nobody asked for them. Both are unsafe on a network, so each server overrides them until someone chooses
// them: it requires an invite from anyone who isn't on its own machine, and it takes daily backups if it can be reached
// from a network.
//
// Only the server that receives a request knows where it came from, so none of this is part of chat.State.Apply. A
// choice is recorded in Birth.Chosen when the cluster is created, and in the replicated state afterwards.

// choices tracks which of the unsafe settings are deliberate.
type choices struct {
	initial       *serverdir.Birth
	chosenLocally []string                       // settings that release 0.9 recorded on this server; constant after loadChoices
	unsafe        atomic.Pointer[unsafeDefaults] // as of the last applied entry; only the event loop changes it
}

// unsafeDefaults says which settings have an unsafe value that nobody chose.
type unsafeDefaults struct {
	openRegistration, noBackups bool
	isTrial, shortPasswords     bool // see pendingTeamSettings
}

// loadChoices reads the choices that were made on this server. Without them, the safe defaults apply.
func (c *choices) loadChoices(birth *serverdir.Birth, file stateFile, log *slog.Logger) {
	c.initial = birth
	if err := file.read(&c.chosenLocally); err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("cannot read "+datadir.ChoicesName+", so the safe defaults apply until you run parleyd set again", "err", err)
	}
	c.unsafe.Store(&unsafeDefaults{openRegistration: !birth.Settings.OpenAuth})
}

// current returns the unsafe settings as of the last applied entry. The pointer changes only when they do.
func (c *choices) current() *unsafeDefaults { return c.unsafe.Load() }

// findUnsafeDefaults evaluates the settings in state. A cluster without passwords lets anyone sign in to any account,
// as in a classroom, so it keeps its settings on any address.
func (c *choices) findUnsafeDefaults(state *chat.State) unsafeDefaults {
	set := state.Settings()
	if set.OpenAuth {
		return unsafeDefaults{}
	}
	trial := c.pendingTeamSettings(state)
	return unsafeDefaults{
		openRegistration: exposure.AdmitsAnyone(set) && !c.isChosen(state, exposure.Registration),
		noBackups:        set.BackupEverySec == 0 && !set.ContinuousBackup && !c.isChosen(state, exposure.Backups),
		isTrial:          len(trial) > 0,
		shortPasswords:   slices.ContainsFunc(trial, func(team chat.Set) bool { return team.Name == exposure.MinPassword }),
	}
}

func (c *choices) isChosen(state *chat.State, name string) bool {
	return state.IsExplicitlySet(name) || slices.Contains(c.initial.Chosen, name) || slices.Contains(c.chosenLocally, name)
}

// update publishes the current result of findUnsafeDefaults to other goroutines. The event loop calls it.
func (c *choices) update(state *chat.State) {
	if now := c.findUnsafeDefaults(state); now != *c.current() {
		c.unsafe.Store(new(now))
	}
}

// safeDefaults returns the names of the settings that this server currently overrides.
func (s *Server) safeDefaults() (names []string) {
	now := *s.choices.current()
	if now == (unsafeDefaults{}) || !s.isOnNetwork() {
		return nil
	}
	if now.openRegistration {
		names = append(names, exposure.Registration)
	}
	if now.noBackups && s.cfg.FollowsBackupSchedule {
		names = append(names, exposure.Backups)
	}
	return names
}

// isOnNetwork reports whether other machines can reach this server or, judging by their addresses, its peers.
func (s *Server) isOnNetwork() bool {
	isPublic := func(m raft.Server) bool { return !exposure.IsLocal(m.Address) }
	domain, _ := s.certs.Domain()
	isPublished := s.cfg.PublicWeb || domain != nil || s.isBehindTCPProxy()
	return isPublished || !exposure.IsLocal(s.cfg.Listen) || slices.ContainsFunc(s.roster.now().Servers, isPublic)
}

// isBehindTCPProxy reports whether clients are sent to an address at which this server doesn't listen. A connection
// from loopback may then have been relayed from anywhere.
func (s *Server) isBehindTCPProxy() bool {
	if len(s.cfg.PublicAddresses) > 0 {
		return true
	}
	advertised := s.roster.address(s.home.ID)
	return exposure.IsLocal(s.cfg.Listen) && advertised != "" && !exposure.IsLocal(advertised)
}

// BackupSettings is like Settings, but has the backup schedule that applies to this server.
func (s *Server) BackupSettings() chat.Settings {
	set := s.Settings()
	if set.BackupEverySec == 0 && slices.Contains(s.safeDefaults(), exposure.Backups) {
		set.BackupEverySec = int(24 * time.Hour / time.Second)
	}
	return set
}

// isLoopbackOrigin reports whether a result of networkOf is an address of this machine.
func isLoopbackOrigin(origin string) bool {
	ip, _ := netip.ParseAddr(origin)
	return ip.IsLoopback() || origin == "::/64"
}

// publicHello returns the hello for this session's client, which says whether that client needs an invite.
func (c *chatSession) publicHello() *wire.ServerHello {
	h := c.server.publicHello()
	h.Policy.InviteOnly = h.Policy.InviteOnly || (c.isRemote && c.server.choices.current().openRegistration)
	return h
}

// signupCheckTimeout limits how long a session waits for a majority before it lets the client retry.
const signupCheckTimeout = 2 * time.Second

// rejectUninvited responds to a call and returns true if it is a sign-up that needs an invite because of where it comes
// from. It blocks only in that case.
func (c *chatSession) rejectUninvited(call *replica.Call) bool {
	s := c.server
	_, isSignup := call.Command.(chat.Signup)
	if !isSignup || !c.isRemote || call.Invite != (chat.InviteHash{}) || !s.choices.current().openRegistration {
		return false
	}
	// The rejection is final, so it must not be based on stale settings.
	ctx, cancel := context.WithTimeout(c.ctx, signupCheckTimeout)
	defer cancel()
	now, err := readLinearizable(ctx, s, s.choices.findUnsafeDefaults)
	reply := replica.Reply{ID: call.ID, Class: session.Rejected, Code: string(chat.InviteNeeded)}
	if err != nil {
		reply.Class = session.NotApplied
		reply.Code = string(replica.Unavailable)
	} else if !now.openRegistration {
		return false
	}
	c.out.reply(&reply, "")
	c.send()
	return true
}

// NeedsInvite reports whether users on other machines need an invite although registration is open.
func (g *Gateway) NeedsInvite() bool { return g.server.choices.current().openRegistration }

// MarkRemote treats the client as being on another machine whatever its address, for example because the request has
// passed through a proxy. Call it before Send.
func (s *GatewaySession) MarkRemote() { s.session.isRemote = true }

// exposureState is what logExposure last checked and logged. Only the event loop accesses it.
type exposureState struct {
	webURL     string
	settings   *chat.Settings
	unsafe     *unsafeDefaults
	warning    string
	overridden []string // see Server.safeDefaults
}

// logExposure logs a warning when the server starts with a web app that is open to anyone, or when a change opens it.
// It also logs each safe default when it begins to apply.
func (s *Server) logExposure() {
	webURL := s.web.currentURL()
	settings := s.settings.Load()
	unchosen := s.choices.current()
	if webURL == s.exposure.webURL && settings == s.exposure.settings && unchosen == s.exposure.unsafe {
		return
	}
	defaults := s.safeDefaults()
	for _, name := range defaults {
		if !slices.Contains(s.exposure.overridden, name) {
			s.log.Warn(exposure.SafeDefault(name))
		}
	}
	effective := *settings
	effective.MinPassword = s.minPassword()
	effective.InviteOnly = effective.InviteOnly || unchosen.openRegistration
	warning := exposure.Warning(webURL, effective)
	if warning != "" && warning != s.exposure.warning {
		s.log.Warn(warning)
	}
	s.exposure = exposureState{webURL, settings, unchosen, warning, defaults}
}
