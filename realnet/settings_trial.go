package realnet

import (
	"context"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/server/exposure"
	"parley/realnet/serverdir"
)

// A cluster that was created on loopback (a "trial") has relaxed settings, which it must not keep once it is published
// on a network. The stricter values are the "team settings". settings_defaults.go overrides registration and backups.
// The other team settings are part of chat.State.Apply, so the leader sets them, as an operator would. That needs
// feature level 14, which records whether someone has chosen them. Until then, each server requires a team's password
// length by itself. A choice from before that level is found in the audit log, and is set again to record it.

// trialValues has the defaults of a loopback cluster, which pendingTeamSettings replaces.
var trialValues = map[string]string{
	"login-policy": "exclusive", exposure.MinPassword: "0", "hide-names": "off", "guest-daily-files": "off",
}

// pendingTeamSettings returns the stricter value of each setting that still has the default of a loopback cluster,
// unless someone has chosen that default.
func (c *choices) pendingTeamSettings(state *chat.State) (list []chat.Set) {
	isPublic := func(m serverdir.Member) bool { return !exposure.IsLocal(m.Address) }
	born := c.initial.Settings
	wasTeam := (born.HideNames && born.GuestDailyFiles > 0) || slices.ContainsFunc(c.initial.Members, isPublic)
	set := state.Settings()
	if wasTeam || set.OpenAuth {
		return nil
	}
	hasTrialValue := map[string]bool{
		"login-policy": !set.MultiLogin, exposure.MinPassword: set.MinPassword == 0,
		"hide-names": !set.HideNames, "guest-daily-files": set.GuestDailyFiles == 0,
	}
	for _, team := range exposure.TeamSettings() {
		if hasTrialValue[team.Name] && !c.isChosen(state, team.Name) {
			list = append(list, team)
		}
	}
	return list
}

// trialCheckInterval is how often a server checks whether a loopback cluster has been published on a network.
const trialCheckInterval = 5 * time.Second

// adoptTeamSettings applies the stricter defaults once a loopback cluster is published on a network. It acts only while
// this server is the leader, and runs until ctx is done.
func (s *Server) adoptTeamSettings(ctx context.Context) {
	for ; ctx.Err() == nil; rest(ctx, trialCheckInterval) {
		if !s.choices.current().isTrial || !s.isOnNetwork() {
			continue
		}
		var list []chat.Set
		s.checkLocalState(func(state *chat.State) bool {
			if state.Level() >= chat.LevelMoreChosenSettings && s.machine.Status().Raft.Role.Kind == raft.Leader {
				list = s.choices.pendingTeamSettings(state)
			}
			return true
		})
		for _, set := range list {
			s.applyTeamSetting(ctx, set)
		}
	}
}

// applyTeamSetting applies one stricter default, unless the audit log shows that someone has chosen the current value.
// After an error, the next check tries again.
func (s *Server) applyTeamSetting(ctx context.Context, team chat.Set) {
	wasChosen, err := s.hasAuditRecord(ctx, 0, func(action chat.Action) bool {
		return action.Kind == chat.InfoOf(team).Name && strings.HasPrefix(action.Text, "set "+team.Name+" to ")
	})
	switch {
	case err != nil:
		return
	case wasChosen:
		team.Value = trialValues[team.Name]
	default:
		s.log.Warn("applying a team default, because the cluster is on a network and nobody has chosen this setting. To change it, use parleyd set",
			"setting", team.Name, "value", team.Value)
	}
	_, _ = s.queryUntilFinal(ctx, replica.Operate{Command: team})
}
