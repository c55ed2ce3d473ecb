package chat

import (
	"cmp"
	"slices"
)

// This file is the part of CompareHistories that finds the settings that became safer after a backup: those that keep
// people out, and retention periods that keep messages longer. An operator can undo either, but can't recall what an
// intruder has read or bring back what retention has erased.

// restrictiveSettings are the settings whose words go from the least to the most restrictive.
var restrictiveSettings = []string{"registration", "second-factor"}

func (c *historyComparison) compareSettings() {
	after := c.later.settings.options()
	for i, o := range c.old.settings.options() {
		if !slices.Contains(restrictiveSettings, o.name) {
			continue
		}
		was := o.describe().Value
		set := Set{o.name, after[i].describe().Value}
		if slices.Index(o.words, set.Value) > slices.Index(o.words, was) && c.old.level >= set.info().Level {
			c.note(PostBackupChange{Kind: PostBackupSetting, Name: o.name, OldValue: was}, set)
		}
	}
}

func (c *historyComparison) compareRetention() {
	isLonger := func(before, after *room) bool {
		was := cmp.Or(*c.old.ownRetention(before), c.old.erasure.retention)
		now := cmp.Or(*c.later.ownRetention(after), c.later.erasure.retention)
		return was > 0 && (now <= 0 || now > was)
	}
	if isLonger(nil, nil) {
		c.note(PostBackupChange{Kind: PostBackupRetention}, SetRetention{Cluster: true, Seconds: c.later.erasure.retention})
	}
	for _, before := range c.old.rooms.all {
		after := c.later.roomByID(before.thread.id)
		if after == nil || after.isDeleted() || before.isDeleted() {
			continue
		}
		if after.retention != before.retention && isLonger(before, after) {
			c.note(PostBackupChange{Kind: PostBackupRetention, Room: before.name},
				SetRetention{Room: before.thread.id, Seconds: after.retention})
		}
	}
}
