package replica

// size estimates the size of a response in bytes.
func (r *Reply) size() int {
	n := listItemBytes * r.listItems()
	if r.Found != nil {
		n = r.Found.size()
	}
	if r.Page != nil {
		n = perName * len(r.Page.Names)
	}
	if r.Listing != nil {
		n = r.Listing.size()
	}
	if r.Reports != nil {
		n = r.Reports.size()
	}
	if r.Scheduled != nil {
		n = r.Scheduled.size()
	}
	if r.People != nil {
		n = r.People.size()
	}
	if r.Thread != nil {
		for i := range r.Thread.Messages {
			n += messageSize(&r.Thread.Messages[i])
		}
	}
	return n
}

// listItems returns the number of items in a list response.
func (r *Reply) listItems() int {
	switch {
	case r.Devices != nil:
		return len(r.Devices.Devices)
	case r.Accounts != nil:
		return len(r.Accounts.Accounts)
	case r.Rooms != nil:
		return len(r.Rooms.Rooms)
	case r.Belongings != nil:
		b := r.Belongings
		return len(b.Rooms) + len(b.Hooks) + len(b.Bots) + len(b.OtherBots) + len(b.Invites) + len(b.Devices) +
			len(b.Reminders) + len(b.AtRisk)
	case r.Stopped != nil:
		return len(r.Stopped.Stops)
	case r.Settings != nil:
		return len(r.Settings.Settings)
	case r.Actions != nil:
		return len(r.Actions.Actions)
	case r.Factors != nil:
		return len(r.Factors.List)
	case r.Choices != nil:
		return len(r.Choices.List) + len(r.Choices.Sections)
	case r.MailFailures != nil:
		return len(r.MailFailures.List)
	case r.SlashCommands != nil:
		return len(r.SlashCommands.Commands)
	case r.Emoji != nil:
		return len(r.Emoji.List)
	case r.UserGroups != nil:
		// A user group's size depends on its members, so convert the bytes to an equivalent number of items.
		return r.UserGroups.size()/listItemBytes + 1
	case r.Hooks != nil:
		return len(r.Hooks.Hooks)
	case r.Erased != nil:
		return len(r.Erased.Conversations) + len(r.Erased.Rooms) + len(r.Erased.Accounts)
	}
	return 0
}
