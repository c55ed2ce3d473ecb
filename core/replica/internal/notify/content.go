package notify

import (
	"slices"
	"strings"

	"parley/core/chat"
)

// This file builds the content of notifications. For that, the leader needs message texts from the store and each
// user's local time.

const (
	// A device gets a single summary if alerts are due in more than maxSeparateConversations conversations. It also
	// gets one if alerts are due in several conversations and the oldest has waited summaryAfterDelays times the
	// notification delay.
	maxSeparateConversations = 3
	summaryAfterDelays       = 30

	maxNotifiedText = 4000 // in bytes; no push payload can hold more
)

// contentOf returns the notification for the alerts that are due. complete is false if the message's text has to be
// fetched first.
func (n *Notifier) contentOf(h Host, uid chat.UID, due []*chat.Alert) (c Content, complete bool) {
	var conversations []chat.ConversationID
	for _, alert := range due {
		if !slices.Contains(conversations, alert.Conversation) {
			conversations = append(conversations, alert.Conversation)
		}
	}
	late := h.ClusterNow()-due[0].Time >= summaryAfterDelays*h.Chat().Notifications().WebPush().DelayNs()
	if n := len(conversations); n > maxSeparateConversations || (n > 1 && late) {
		return Content{Kind: SummaryContent, Index: due[len(due)-1].Message, Messages: len(due), Conversations: n}, true
	}
	due = slices.DeleteFunc(due, func(alert *chat.Alert) bool { return alert.Conversation != conversations[0] })
	alert := due[len(due)-1]
	c = Content{
		Kind: MessageContent, Conversation: alert.Conversation, Seq: alert.Seq, Index: alert.Message,
		Messages: len(due), Conversations: 1,
		Room: h.Chat().RoomName(alert.Conversation), Author: h.Chat().AuthorLabel(alert.Author),
	}
	if alert.Author == 0 && c.Room == "" { // a reminder, or a notice about a scheduled message
		c.Author = "Parley"
	}
	if alert.Reasons.InThread {
		c.Root = alert.Root
	}
	if h.Chat().Notifications().Settings(uid).HideText {
		return c, true
	}
	text, ok := n.texts.get(h, alert)
	c.Date = text.date
	c.Text = text.body
	return c, ok
}

// textCache holds the message texts that the leader has fetched for notifications. Editing a message evicts its text.
type textCache struct {
	list []cachedText // oldest first
	// alertsToFetch lists the alerts whose message texts were needed in this round but were not cached.
	alertsToFetch []chat.Alert
}

type cachedText struct {
	message uint64
	date    int64
	body    string
}

// get returns the cached text of an alert's message. On a miss, it adds the alert to the list of texts to fetch.
func (t *textCache) get(h Host, alert *chat.Alert) (cachedText, bool) {
	if i := slices.IndexFunc(t.list, func(text cachedText) bool { return text.message == alert.Message }); i >= 0 {
		return t.list[i], true
	}
	if len(t.alertsToFetch) < h.Limits().PushTexts && !slices.ContainsFunc(t.alertsToFetch, func(a chat.Alert) bool {
		return a.Message == alert.Message
	}) {
		t.alertsToFetch = append(t.alertsToFetch, *alert)
	}
	return cachedText{}, false
}

func (t *textCache) evict(edited *chat.Message) {
	if edited != nil {
		t.list = slices.DeleteFunc(t.list, func(text cachedText) bool { return text.message == edited.Index })
	}
}

// fetchTexts asks the store for the texts that were not cached in this round.
func (n *Notifier) fetchTexts(h Host) {
	t := &n.texts
	if h.Chat().Notifications().AlertCount() == 0 {
		t.list = nil
	}
	wanted := t.alertsToFetch
	t.alertsToFetch = nil
	if len(wanted) > 0 {
		h.FetchTexts(wanted)
	}
}

// TextFetched caches the current text of the message that an alert refers to.
func (n *Notifier) TextFetched(h Host, alert *chat.Alert, msg *chat.Message) {
	t := &n.texts
	body := chat.CopyOf(msg.Body)
	body = strings.ToValidUTF8(body[:min(len(body), maxNotifiedText)], "")
	t.list = append(t.list, cachedText{alert.Message, msg.Date, strings.Clone(body)})
	t.list = slices.Delete(t.list, 0, max(len(t.list)-h.Limits().PushTexts, 0))
}

// IsSilent reports whether an account's alerts must wait, because notifications are paused, the account is in quiet
// hours, or the clock has to be read first.
func IsSilent(h Host, uid chat.UID) bool {
	settings := h.Chat().Notifications().Settings(uid)
	if settings.PausedUntil == 0 && !settings.HasQuietHours() {
		return false
	}
	date, offset, known := h.LocalTime(settings.Zone, settings.OffsetMin)
	return !known || settings.Silent(date, offset)
}

// Wake makes the notifier check all subscriptions immediately, because message texts or local times that alerts were
// waiting for have arrived.
func (n *Notifier) Wake() { n.nextRoundAt = 0 }
