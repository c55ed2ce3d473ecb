package coverage

import "parley/sim/plan"

// Coverage points for push subscriptions and alerts. The "notifications" checker has the coverage points for sending.
const (
	Subscribed          plan.Mark = "device subscribes to notifications"
	SubscriptionRefused plan.Mark = "subscription refused"
	SubscriptionRenewed plan.Mark = "subscription replaced while messages wait for it"
	EndpointTaken       plan.Mark = "subscription ends because another device has its endpoint"
	PushHostDropped     plan.Mark = "subscription ends because its host is no longer allowed"
	SubscriberEnded     plan.Mark = "device ends while messages wait for its subscription"
	SubscriberFenced    plan.Mark = "device is fenced while messages wait for its subscription"
	AlertRaised         plan.Mark = "message waits to be notified"
	AlertRead           plan.Mark = "message read before it is notified"
	AlertMessageDeleted plan.Mark = "message taken back before it is notified"
	AlertUnwanted       plan.Mark = "message blocked, muted or left before it is notified"
	AlertQueueOverflow  plan.Mark = "more messages wait to be notified than a conversation keeps"
)

var notificationMarks = []plan.Mark{
	Subscribed, SubscriptionRefused, SubscriptionRenewed, EndpointTaken, PushHostDropped,
	SubscriberEnded, SubscriberFenced,
	AlertRaised, AlertRead, AlertMessageDeleted, AlertUnwanted, AlertQueueOverflow,
}
