package workload

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/client"
	"parley/sim/internal/service"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// Notification operations. Users subscribe, change their notification preferences and message each other. They target
// messages with pending notifications, which they look up in the ledger. Package world simulates the push services.

const (
	// doDismiss cancels one of the user's pending notifications by reading, blocking, muting, leaving or signing out.
	doDismiss plan.OpKind = "dismiss"
	// Edit or delete a message with a pending notification, or lock out its recipient.
	doRetract plan.OpKind = "retract"
	// Set a level, a pause, quiet hours or hidden text, and request a test.
	doNotifySetting plan.OpKind = "notify-setting"
	doPushSetting   plan.OpKind = "push-setting" // change a cluster push setting, as an operator or an administrator
)

func notificationsFeature() world.Feature {
	return world.Feature{
		Name: "notifications",
		Mix:  addNotifications,
		Ops: []world.Operation{
			{Kind: plan.DoSubscribe, Do: ensureSubscribed(resubscribe)},
			{Kind: plan.DoAlert, Do: ensureSubscribed(sendNotifyingMessage)},
			{Kind: doDismiss, Do: ensureSubscribed(dismissNotification)},
			{Kind: doRetract, Do: ensureSubscribed(retractNotifiedMessage)},
			{Kind: doNotifySetting, Do: ensureSubscribed(changeNotifySetting)},
			{Kind: doPushSetting, Do: changePushSetting},
		},
	}
}

// addNotifications replaces half of the operations in a fifth of the plans. A device must stay signed in for seconds to
// be notified, so it replaces most operations that sign out, and lengthens pauses. A plan with one client gets a
// second.
func addNotifications(p *plan.Plan, r *plan.Roll) {
	if r.UpTo(5) != 0 {
		return
	}
	p.Newest = true
	ending := []plan.OpKind{plan.DoLogout, plan.DoQuit, plan.DoDelete, plan.DoTakeover, plan.DoSquat,
		plan.DoMistype, plan.DoJoin}
	for i := range p.Ops {
		op := &p.Ops[i]
		if op.Kind == doChatFuzz {
			continue
		}
		if p.Clients == 1 {
			op.Client = i % 2
			op.To = r.UpTo(2)
		}
		op.Rest += op.Rest / 2
		if r.UpTo(2) == 0 || (slices.Contains(ending, op.Kind) && r.UpTo(3) > 0) {
			op.Kind = pick(r, plan.DoAlert, plan.DoAlert, plan.DoAlert, plan.DoAlert, plan.DoAlert,
				plan.DoAlert, plan.DoRoom,
				plan.DoSubscribe, doDismiss, doDismiss, doRetract, doRetract, doNotifySetting,
				doNotifySetting, doPushSetting)
		}
	}
	p.Clients = max(p.Clients, 2)
}

func clientSubscription(c *client.Client) *chatmodel.Subscription {
	id, _ := c.Device()
	return chatModel(c).Device(chat.DeviceID(id)).Subscription(chatmodel.Now)
}

type operationFunc = func(*client.Client, *plan.Roll, plan.Op)

// ensureSubscribed wraps an operation so that a device without a subscription subscribes instead. In most runs, an
// operator also shortens the push delay.
func ensureSubscribed(do operationFunc) operationFunc {
	return func(c *client.Client, r *plan.Roll, op plan.Op) {
		m := chatModel(c)
		if m.PushDelay(chatmodel.Now) == 10*time.Second && c.Cluster.Plan.Seed%16 != 0 {
			c.Pool.AskServer(r, chat.Set{Name: "push-delay", Value: "1s"})
		}
		switch {
		case m.PushOff(chatmodel.Now) && r.UpTo(2) == 0:
			c.Pool.AskServer(r, chat.Set{Name: "push", Value: "on"})
		case clientSubscription(c) != nil:
			do(c, r, op)
		case m.PushKey(chatmodel.Now) == chat.PushKey{}, r.UpTo(8) == 0:
			c.Send(chat.AskPushKey{})
		default:
			c.Send(drawSubscription(c, r, op))
		}
	}
}

// drawSubscription returns a subscription, usually at an allowed host.
func drawSubscription(c *client.Client, r *plan.Roll, op plan.Op) chat.Subscribe {
	host := pick(r, service.PushHosts()...)
	if chatModel(c).PushService("https://"+host+"/", chatmodel.Now).Name == "" && r.UpTo(4) > 0 {
		c.Pool.AskServer(r, chat.Set{Name: "push-hosts", Value: service.AddedPushHosts})
		host = service.PushHosts()[0]
	}
	if c.Cluster.SharesIdentifiers() && r.UpTo(2) == 0 {
		return pooledSubscription(c.Pool, r)
	}
	return c.Pool.Push.Subscription(host, fmt.Sprint("s", op.ID, pick(r, "", "", "", "", "-small")))
}

// pooledSubscription returns a subscription whose endpoint and keys may each be shared with other devices.
func pooledSubscription(pool *client.Pool, r *plan.Roll) chat.Subscribe {
	draw := func() chat.Subscribe {
		return pool.Push.Subscription(pick(r, service.PushHosts()[0], service.PushHosts()[4]),
			fmt.Sprint("s", byte(pool.Identifier(r.Next()))))
	}
	cmd := draw()
	cmd.Endpoint = draw().Endpoint
	return cmd
}

func resubscribe(c *client.Client, r *plan.Roll, op plan.Op) {
	cmd := drawSubscription(c, r, op)
	switch r.UpTo(8) {
	case 0:
		c.Send(chat.Unsubscribe{})
		return
	case 1:
		cmd = clientSubscription(c).Subscribe
	case 2: // another user has signed in with the same browser
		cmd = pick(r, chatModel(c).Subscriptions()...).Subscribe
	case 3, 4:
		cmd.Endpoint = pick(r, "https://unknown.example.com/s", "https://fcm.googleapis.com.example.com/s",
			"https://192.168.0.1/s", "https://push.apple.com/s",
			"http://fcm.googleapis.com/s", "https://fcm.googleapis.com@example.com/s", "https://fcm.googleapis.com", "")
	case 5:
		*pick(r, &cmd.PublicKey, &cmd.Auth, &cmd.ServerKey, &cmd.Page) = pick(r, "", "wrong")
	}
	c.Send(cmd)
	c.QueryAsync(r, replica.ShowNotify{})
}

// sendNotifyingMessage messages a subscribed user: directly, in a group, or in a room or thread, possibly with a
// mention.
func sendNotifyingMessage(c *client.Client, r *plan.Roll, op plan.Op) {
	to := pick(r, chatModel(c).Subscriptions()...).Device.Account
	if to == clientAccount(c) {
		to = pick(r, chatModel(c).Subscriptions()...).Device.Account
	}
	v, root := pickHotMessage(c, r)
	cmd := chat.Send{To: conversationName(c, r, v),
		Body: fmt.Sprintf("m%d.%d.0", c.Number, op.ID) + pick(r, "", " @"+to.Name, " @"+to.Name, " @channel", " @here")}
	switch kind := r.UpTo(8); {
	case kind < 3 && clientAccount(c) != nil && clientAccount(c).Blocks(to, chatmodel.Now):
		c.Send(chat.Unblock{Name: to.Name})
		return
	case kind < 3:
		cmd.To = to.Name
	case kind == 3 && c.Cluster.Plan.Clients >= 3:
		cmd.To = drawGroupDMName(c, r, op)
	case kind < 6 && root != 0:
		cmd.ReplyTo = root
		cmd.Placement = pick(r, chat.InThread, chat.InThread, chat.InBoth, chat.InConversation)
	}
	c.Send(cmd)
}

func dismissNotification(c *client.Client, r *plan.Roll, op plan.Op) {
	// Skip the servers' own warnings; see allConversations.
	waiting := slices.DeleteFunc(clientSubscription(c).Device.Account.PendingAlerts(), func(a *chatmodel.Alert) bool {
		return a.Author == 0
	})
	if len(waiting) == 0 {
		sendNotifyingMessage(c, r, op)
		return
	}
	a := pick(r, waiting...)
	in := chat.Where{ID: a.Conversation}
	switch kind, author := r.UpTo(12), chatModel(c).Account(a.Author); {
	case kind == 0:
		c.Send(chat.Logout{})
	case kind < 3 && author != nil:
		c.Send(chat.Block{Name: author.Name})
	case kind == 3:
		c.Send(chat.SetNotifyLevel{In: in, Level: pick(r, chat.NotifyNothing, chat.NotifyMentions)})
	case kind < 6 && !a.Member.Conversation.IsDirect() && !a.Member.Conversation.IsGroup() &&
		!a.Member.Conversation.IsGeneral():
		c.Send(chat.ChangeRoom{Op: chat.LeaveRoom, Room: in})
	case kind < 10 && a.Placement != chat.InConversation:
		c.Send(pick[chat.Command](r, chat.MarkThread{In: in, Root: a.ReplyTo, Seq: a.Seq},
			chat.Follow{In: in, Seq: a.ReplyTo, Stop: true}))
	default:
		c.Send(chat.MarkRead{In: in, Seq: a.Seq})
	}
}

// retractNotifiedMessage edits or deletes one of the user's messages that has a pending notification. Occasionally it
// instead takes over the recipient's account, or an operator suspends or deletes it.
func retractNotifiedMessage(c *client.Client, r *plan.Roll, op plan.Op) {
	var own []*chatmodel.Alert
	for _, sub := range chatModel(c).Subscriptions() {
		own = append(own, slices.DeleteFunc(sub.Device.Account.PendingAlerts(), func(a *chatmodel.Alert) bool {
			return a.Author != c.UID()
		})...)
	}
	if len(own) == 0 {
		sendNotifyingMessage(c, r, op)
		return
	}
	a := pick(r, own...)
	in := chat.Where{ID: a.Conversation}
	reader := a.Member.Account
	switch kind := r.UpTo(24); {
	case kind == 0:
		c.Pool.AskServer(r, chat.DeleteUser{Name: reader.Name, UID: reader.UID, Date: c.Cluster.Date()})
	case kind == 1:
		c.Pool.AskServer(r, chat.Suspend{Name: reader.Name})
		c.Later(200*time.Millisecond, "resume account", func() { c.Pool.AskServer(r, chat.Resume{Name: reader.Name}) })
	case kind < 5:
		for n := range c.Cluster.Plan.Clients {
			if client.AccountName(n) == reader.Name {
				c.SwitchAccount(n, false, true)
			}
		}
	case kind < 12:
		c.Send(chat.Unsend{In: in, Seq: a.Seq})
	default:
		c.Send(chat.Edit{In: in, Seq: a.Seq,
			Body: fmt.Sprintf("e%d.%d.0", c.Number, op.ID) + pick(r, "", " @"+reader.Name)})
	}
}

func changeNotifySetting(c *client.Client, r *plan.Roll, _ plan.Op) {
	switch kind := r.UpTo(16); {
	case kind < 5:
		v, _ := pickHotMessage(c, r)
		c.Send(chat.SetNotifyLevel{In: referTo(c, r, v), Level: pick(r, chat.NotifyDefault, chat.NotifyEverything,
			chat.NotifyEverything, chat.NotifyLevel(r.UpTo(5)))})
	case kind == 5:
		c.Send(pick(r, chat.SetNotify{Parts: 8},
			chat.SetNotify{Parts: chat.NotifyQuiet, Settings: chat.NotifySettings{QuietTo: 24 * 60}}))
	case kind < 8:
		c.Send(chat.SetNotify{Parts: chat.NotifyPause | chat.NotifyQuiet})
	default:
		c.Send(chat.SetNotify{Parts: pick(r, chat.NotifyPause, chat.NotifyQuiet, chat.NotifyText,
			chat.NotifyParts(r.UpTo(8))), Settings: drawNotifySettings(c.Pool, r)})
	}
	c.QueryAsync(r, pick[replica.Query](r, replica.ShowNotify{}, replica.ShowNotify{}, replica.TryNotify{}))
}

// drawNotifySettings returns settings with a pause that usually ends within seconds, and quiet hours that start or end
// with the current minute. The offset is deliberately wrong for a zone that servers know, to reveal whether they use
// the zone or the offset.
func drawNotifySettings(pool *client.Pool, r *plan.Roll) chat.NotifySettings {
	n := chat.NotifySettings{Zone: pick(r, "UTC", "Asia/Kathmandu", "America/New_York", "Atlantis/Capital"),
		OffsetMin: 90, HideText: r.UpTo(2) == 0}
	n.PausedUntil = pool.Date() + int64(r.UpTo(4000))
	if r.UpTo(8) == 0 {
		n.PausedUntil = chat.PausedForEver
	}
	offset, known := chatmodel.ZoneOffset(n.Zone)
	if !known {
		offset = n.OffsetMin
	}
	minute := func(from int) int { return int((pool.Date()/60_000 + int64(offset+from)) % (24 * 60)) }
	n.QuietFrom = minute(-30)
	n.QuietTo = minute(1)
	if r.UpTo(3) == 0 {
		n.QuietFrom = minute(1)
		n.QuietTo = minute(30)
	}
	return n
}

func changePushSetting(c *client.Client, r *plan.Roll, _ plan.Op) {
	choice := pick(r, []string{"push", "on", "on", "off", "maybe"}, []string{"push-delay", "1s", "1s", "2s", "0s"},
		[]string{"push-hosts", service.AddedPushHosts, "push.example.org", "none"})
	if set := (chat.Set{Name: choice[0], Value: pick(r, choice[1:]...)}); isAdmin(c) &&
		(set.Name == "push-delay" || r.UpTo(4) == 0) {
		c.Send(set)
	} else {
		c.Pool.AskServer(r, set)
	}
}
