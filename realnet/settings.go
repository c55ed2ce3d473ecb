package realnet

import (
	"cmp"
	"encoding/binary"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/internal/server/exposure"
	"parley/realnet/internal/mailworker"
	"parley/realnet/serverdir"
)

// noteSettings publishes the replica's current settings to other goroutines. While the replica is refetching its state,
// the last known settings stay in use. The event loop calls it.
func (s *Server) noteSettings() {
	if now := s.machine.Settings(); now != *s.settings.Load() && now != (chat.Settings{}) {
		s.settings.Store(new(now))
	}
	if s.machine.Settings() == (chat.Settings{}) {
		return
	}
	s.choices.update(s.machine.Chat())
	s.logExposure()
	s.hasPasskeys.Store(s.machine.Chat().Auth().HasPasskeys())
	s.emojiVersion.update(s.machine.Chat().Files().EmojiVersion(), s.now())
	if now := (textSettings{s.machine.Chat().Contact(), s.machine.Chat().TeamName(),
		s.machine.Chat().BackupRecipient(), s.machine.Chat().CallURL(), s.machine.Chat().BackupLocation(),
		s.machine.Chat().ExpectsOffSiteBackup()}); now != *s.texts.Load() {
		s.texts.Store(new(now))
	}
	s.provider.SetProvider(s.machine.Chat().SSO().Provider())
	s.mailer.UpdateSettings(s.machine.Chat())
}

// BackupRecipient returns the cluster's backup-recipient setting, the public key to which backups are encrypted, as of
// this server's last applied entry.
func (s *Server) BackupRecipient() string { return s.texts.Load().backupRecipient }

// BackupLocation returns the cluster's backup-location setting as of this server's last applied entry. It is empty if
// each server uses its default folder.
func (s *Server) BackupLocation() string { return s.texts.Load().backupLocation }

// ExpectsOffSiteBackup returns the cluster's backup-off-site setting as of this server's last applied entry.
func (s *Server) ExpectsOffSiteBackup() bool { return s.texts.Load().expectsOffSiteBackup }

// textSettings holds the settings that are stored as text.
type textSettings struct {
	contact, teamName, backupRecipient, callURL, backupLocation string
	expectsOffSiteBackup                                        bool
}

// Settings returns the cluster's settings as of this server's last applied entry.
func (s *Server) Settings() chat.Settings { return *s.settings.Load() }

// liveSettings holds the settings that open browser tabs apply locally, for example to reject an oversized attachment
// before uploading it. A change is pushed to clients in a new hello.
type liveSettings struct {
	largestFile   int64
	teamName      string
	canAlwaysEdit bool

	// A signed-out tab offers the authentication methods that it last heard about.
	providerVersion                             uint64
	requireProvider, requireFactor, hasPasskeys bool

	emojiVersion uint64
	callURL      string
	mail         *mailworker.Settings // replaced whenever they change
}

func (s *Server) liveSettings() liveSettings {
	set := s.settings.Load()
	return liveSettings{s.Settings().LargestFile(), s.texts.Load().teamName, set.EditAlways,
		s.provider.Provider().Version, set.RequireProvider, set.RequireFactor, s.hasPasskeys.Load(),
		s.emojiVersion.published.Load(), s.texts.Load().callURL, s.mailer.Settings()}
}

// noteLiveSettings notifies sessions when the live settings change.
func (l *loop) noteLiveSettings() {
	if now := l.liveSettings(); now != l.liveTold {
		l.liveTold = now
		for _, s := range l.conns {
			s.helloAgain()
		}
	}
}

// minPassword returns the minimum length of a new password in characters. The server's own configuration overrides the
// cluster's setting.
func (s *Server) minPassword() int {
	if s.cfg.Password == 0 && s.choices.current().shortPasswords && s.isOnNetwork() {
		return exposure.TeamPasswordLength
	}
	return max(0, cmp.Or(s.cfg.Password, s.settings.Load().MinPassword))
}

// logIgnored logs the fields and settings in node.json that have no effect. They aren't errors, because a newer version
// may have written the file, and parleyd set doesn't update it.
func (s *Server) logIgnored() {
	if path, err := serverdir.FindUnknownField(s.cfg.Dir); err != nil {
		s.log.Warn("ignoring a field in node.json. Use parleyd set, or one of the flags in parleyd serve --help",
			"path", path, "reason", err)
	}
	inForce := s.settings.Load().Describe()
	for i, written := range s.home.Settings.Describe() {
		if written != inForce[i] {
			s.log.Info("a setting differs from its initial value in node.json, which has no effect. To change a setting, use parleyd set",
				"setting", written.Name, "node.json", written.Value, "in-force", inForce[i].Value)
		}
	}
}

// emojiVersion is the chat.Files.EmojiVersion that the server announces in its hello. Every change sends a hello to all
// clients and makes browser tabs reload the emoji list, so changes are rate-limited. That matters while a user uploads
// a whole folder of emoji.
type emojiVersion struct {
	published    atomic.Uint64
	nextChangeAt time.Duration // earliest time of the next change; used only by the event loop
}

const emojiVersionInterval = time.Second

func (v *emojiVersion) update(version uint64, now time.Duration) {
	if version != v.published.Load() && now >= v.nextChangeAt {
		v.published.Store(version)
		v.nextChangeAt = now + emojiVersionInterval
	}
}

// bytes encodes the version for wire.Policy. It returns nil if there are no custom emoji.
func (v *emojiVersion) bytes() []byte {
	if version := v.published.Load(); version != 0 {
		return binary.BigEndian.AppendUint64(nil, version)
	}
	return nil
}
