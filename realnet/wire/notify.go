package wire

import (
	"errors"
	"math"

	"parley/core/chat"
	"parley/core/replica"
)

// This file encodes and decodes notification settings and Web Push subscriptions.

// notifyCodecs encode, decode and validate the commands and queries for notifications.
var notifyCodecs = []*callCodec{
	newCallCodec(
		func(c chat.SetNotify) *Call_SetNotify {
			return &Call_SetNotify{&SetNotify{Parts: uint32(c.Parts), Settings: encodeNotifySettings(c.Settings)}}
		},
		func(w *Call) (chat.SetNotify, error) {
			m := w.GetSetNotify()
			return chat.SetNotify{Parts: chat.NotifyParts(enumByte(m.GetParts())),
				Settings: decodeNotifySettings(m.GetSettings())}, nil
		},
		func(c chat.SetNotify) error { return checkNotifySettings(c.Settings) },
	),
	newCallCodec(
		func(c chat.SetNotifyLevel) *Call_SetNotifyLevel {
			return &Call_SetNotifyLevel{&SetNotifyLevel{In: encodeWhere(c.In), Level: NotifyLevel(c.Level)}}
		},
		func(w *Call) (chat.SetNotifyLevel, error) {
			m := w.GetSetNotifyLevel()
			return chat.SetNotifyLevel{In: decodeWhere(m.GetIn()), Level: chat.NotifyLevel(enumByte(m.GetLevel()))}, nil
		},
		func(c chat.SetNotifyLevel) error { return text("conversation", c.In.Name) },
	),
	newCallCodec(
		func(chat.AskPushKey) *Call_AskPushKey { return &Call_AskPushKey{&AskPushKey{}} },
		func(*Call) (chat.AskPushKey, error) { return chat.AskPushKey{}, nil },
		noTextToCheck[chat.AskPushKey],
	),
	newCallCodec(
		func(c chat.Subscribe) *Call_Subscribe {
			return &Call_Subscribe{&Subscribe{
				Endpoint: c.Endpoint, PublicKey: []byte(c.PublicKey), Auth: []byte(c.Auth),
				ServerKey: c.ServerKey, Page: c.Page,
			}}
		},
		func(w *Call) (chat.Subscribe, error) {
			m := w.GetSubscribe()
			return chat.Subscribe{
				Endpoint: m.GetEndpoint(), PublicKey: string(m.GetPublicKey()), Auth: string(m.GetAuth()),
				ServerKey: m.GetServerKey(), Page: m.GetPage(),
			}, nil
		},
		func(c chat.Subscribe) error {
			return errors.Join(longText("endpoint", c.Endpoint), text("server key", c.ServerKey), text("page", c.Page),
				atMost("bytes of the public key", len(c.PublicKey), MaxText),
				atMost("bytes of the auth secret", len(c.Auth), MaxText))
		},
	),
	newCallCodec(
		func(chat.Unsubscribe) *Call_Unsubscribe { return &Call_Unsubscribe{&Unsubscribe{}} },
		func(*Call) (chat.Unsubscribe, error) { return chat.Unsubscribe{}, nil },
		noTextToCheck[chat.Unsubscribe],
	),
	newCallCodec(
		func(replica.ShowNotify) *Call_ShowNotify { return &Call_ShowNotify{&ShowNotify{}} },
		func(*Call) (replica.ShowNotify, error) { return replica.ShowNotify{}, nil },
		noTextToCheck[replica.ShowNotify],
	),
	newCallCodec(
		func(replica.TryNotify) *Call_TryNotify { return &Call_TryNotify{&TryNotify{}} },
		func(*Call) (replica.TryNotify, error) { return replica.TryNotify{}, nil },
		noTextToCheck[replica.TryNotify],
	),
}

func encodeNotifySettings(s chat.NotifySettings) *NotifySettings {
	return &NotifySettings{
		PausedUntil: s.PausedUntil, QuietFrom: uint32(clampMinutes(s.QuietFrom)), QuietTo: uint32(clampMinutes(s.QuietTo)),
		Zone: s.Zone, OffsetMin: int64(s.OffsetMin), HideText: s.HideText, QuietDays: uint32(s.QuietDays),
		Keywords: s.Keywords,
	}
}

func decodeNotifySettings(w *NotifySettings) chat.NotifySettings {
	return chat.NotifySettings{
		PausedUntil: w.GetPausedUntil(), QuietFrom: clampMinutes(w.GetQuietFrom()), QuietTo: clampMinutes(w.GetQuietTo()),
		Zone: w.GetZone(), OffsetMin: clampMinutes(w.GetOffsetMin()), HideText: w.GetHideText(),
		QuietDays: enumByte(w.GetQuietDays()), Keywords: w.GetKeywords(),
	}
}

// checkNotifySettings checks the texts of the settings. The limit for keywords fits the longest valid list.
func checkNotifySettings(s chat.NotifySettings) error {
	return errors.Join(text("time zone", s.Zone), textUpTo("keywords", s.Keywords, 4*MaxText))
}

// clampMinutes clamps a number of minutes to 32 bits. An invalid value stays invalid, so that Apply rejects it.
func clampMinutes[N int | int64 | uint32](n N) int {
	return int(min(max(int64(n), math.MinInt32), math.MaxInt32))
}

func encodeNotifyState(s *replica.NotifyState) *NotifyState {
	if s == nil {
		return nil
	}
	w := &NotifyState{
		Settings: encodeNotifySettings(s.Settings), ServerKey: s.ServerKey, Endpoint: s.Endpoint, Off: s.Off,
		Unconfirmed: s.Unconfirmed, DelayMs: s.DelayMs,
	}
	for _, l := range s.Levels {
		w.Levels = append(w.Levels,
			&ConversationLevel{Conversation: uint64(l.Conversation), Level: NotifyLevel(l.Level)})
	}
	return w
}

func decodeNotifyState(w *NotifyState) (*replica.NotifyState, error) {
	s := &replica.NotifyState{
		Settings: decodeNotifySettings(w.Settings), ServerKey: w.ServerKey, Endpoint: w.Endpoint, Off: w.Off,
		Unconfirmed: w.Unconfirmed, DelayMs: w.DelayMs,
	}
	// MaxPage doesn't limit this list, because an account may have a notification level for each of its conversations.
	for _, l := range w.Levels {
		s.Levels = append(s.Levels, chat.ConversationLevel{Conversation: chat.ConversationID(l.GetConversation()),
			Level: chat.NotifyLevel(enumByte(l.GetLevel()))})
	}
	return s, errors.Join(checkNotifySettings(s.Settings), text("server key", s.ServerKey),
		longText("endpoint", s.Endpoint))
}

// EncodeWebPushStatus converts a replica's Web Push status to its wire form.
func EncodeWebPushStatus(s *replica.WebPushStatus) *WebPushStatus {
	w := &WebPushStatus{Off: s.Off, Unconfirmed: s.Unconfirmed, Waiting: int64(s.Waiting)}
	for _, one := range s.Services {
		w.Services = append(w.Services, &PushServiceStatus{
			Name: one.Name, Subscriptions: int64(one.Subscriptions), Accepted: one.Accepted,
			Gone: one.Gone, Failed: one.Failed,
			FailingForMs: one.FailingFor.Milliseconds(), Failure: one.Failure,
		})
	}
	return w
}
