package chatfuzz

import (
	"fmt"

	"parley/core/chat"
	"parley/core/replica"
)

// This file exercises the commands of docs/internals/rules/notifications.md. Once subscriptions exist, the fuzzer's
// other commands also create and cancel pending notifications.

// changeSubscription subscribes all users. It uses few endpoints, so that devices take them from each other.
func (c *fuzzer) changeSubscription(name string) {
	c.sendAs(name, chat.AskPushKey{})
	c.commitRound()
	for _, name := range c.names {
		c.sendAs(name, c.cluster.SubscriptionAt(fmt.Sprint("s", c.randIntn(16))))
	}
	bad := c.cluster.SubscriptionAt("bad")
	*pick(c, &bad.Endpoint, &bad.PublicKey, &bad.Auth, &bad.ServerKey, &bad.Page) = "wrong"
	c.sendAs(name, pick[chat.Command](c, bad, chat.Unsubscribe{}))
}

func (c *fuzzer) chooseNotifications(name string) {
	n := kathmanduQuietHours(pick(c, "UTC", "Asia/Kathmandu", "no zone"))
	n.HideText = c.oneIn(2)
	n.PausedUntil = pick[int64](c, 0, 0, -1, chat.PausedForEver)
	if c.oneIn(2) {
		n.QuietDays = pick(c, uint8(c.randIntn(160)), uint8(c.randIntn(128)), chat.NoQuietDays)
	}
	v := c.pickConversation(name, c.oneIn(3))
	c.sendAs(name, chat.SetNotify{Parts: chat.NotifyParts(c.randIntn(9)), Settings: n},
		chat.SetNotifyLevel{In: c.referTo(name, v), Level: chat.NotifyLevel(c.randIntn(5))})
	c.sendTexts(c.pickMemberName(v), c.conversationAddress(name, v), 2)
	c.queryAs(name, replica.ShowNotify{})
}

// actOnPendingNotification reads, edits, deletes or unfollows a message that has a pending notification for the user.
func (c *fuzzer) actOnPendingNotification(name string) {
	a := c.account(name)
	if a == nil || len(a.PendingAlerts()) == 0 {
		return
	}
	alert := pick(c, a.PendingAlerts()...)
	in := chat.Where{ID: alert.Conversation}
	if author := c.model.Account(alert.Author); author != nil && c.oneIn(3) {
		c.sendAs(author.Name, pick[chat.Command](c, c.randomEdit(in, alert.Seq), chat.Unsend{In: in, Seq: alert.Seq}))
		return
	}
	c.sendAs(name, pick[chat.Command](c, chat.MarkRead{In: in, Seq: alert.Seq},
		chat.MarkThread{In: in, Root: alert.ReplyTo, Seq: alert.Seq},
		chat.Follow{In: in, Seq: alert.ReplyTo, Stop: c.oneIn(2)}))
}
