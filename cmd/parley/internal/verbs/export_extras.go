package verbs

import (
	"slices"

	"parley/core/replica"
	"parley/internal/slack/exporter"
)

// readExtras reads user groups, custom emoji, scheduled messages, sidebar sections and the email address.
func (r *exportReader) readExtras(from *exporter.Source) error {
	from.Owner = r.me
	for _, read := range []func(*exporter.Source) (bool, error){
		r.readUserGroupPage, r.readEmojiPage, r.readScheduledPage, r.readSections, r.readEmail,
	} {
		for more := true; more; {
			hasMore, err := read(from)
			if err != nil {
				return err
			}
			more = hasMore
		}
	}
	return nil
}

func (r *exportReader) readUserGroupPage(from *exporter.Source) (more bool, _ error) {
	var q replica.ListUserGroups
	if n := len(from.UserGroups); n > 0 {
		q.After = from.UserGroups[n-1].Name
	}
	reply, err := r.s.Ask(r.ctx, q)
	if err != nil || reply.UserGroups == nil {
		return false, err
	}
	for _, g := range reply.UserGroups.List {
		for _, who := range slices.Concat(g.Members, g.Managers) {
			r.addAccount(who.UID, who.Name)
		}
		from.UserGroups = append(from.UserGroups, g)
	}
	return reply.UserGroups.More, nil
}

func (r *exportReader) readEmojiPage(from *exporter.Source) (more bool, _ error) {
	var q replica.ListEmoji
	if n := len(from.Emoji); n > 0 {
		q.After = from.Emoji[n-1].Name
	}
	reply, err := r.s.Ask(r.ctx, q)
	if err != nil || reply.Emoji == nil {
		return false, err
	}
	from.Emoji = append(from.Emoji, reply.Emoji.List...)
	return reply.Emoji.More, nil
}

func (r *exportReader) readScheduledPage(from *exporter.Source) (more bool, _ error) {
	var q replica.ListScheduled
	if n := len(from.Scheduled); n > 0 {
		q.After = from.Scheduled[n-1].ID
	}
	reply, err := r.s.Ask(r.ctx, q)
	if err != nil || reply.Scheduled == nil {
		return false, err
	}
	from.Scheduled = append(from.Scheduled, reply.Scheduled.List...)
	return reply.Scheduled.More, nil
}

func (r *exportReader) readSections(from *exporter.Source) (more bool, _ error) {
	reply, err := r.s.Ask(r.ctx, replica.ListChoices{})
	if reply.Choices != nil {
		from.Sections = reply.Choices.Sections
	}
	return false, err
}

func (r *exportReader) readEmail(*exporter.Source) (more bool, _ error) {
	reply, err := r.s.Ask(r.ctx, replica.ShowEmail{})
	if me, known := r.accounts[r.me]; known && reply.Email != nil {
		me.Email = reply.Email.Address
		r.accounts[r.me] = me
	}
	return false, err
}
