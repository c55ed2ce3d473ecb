package chatmodel

import (
	"cmp"

	"parley/core/chat"
)

// CompareState checks the summaries, alerts, sidebar and bot delivery state of each account that has an open device, in
// a state at the latest position. Responses would reveal a wrong count only if a client asked in time, and notifications would
// reveal a wrong alert only if it were the newest.
func (m *Model) CompareState(s *chat.State) {
	for _, a := range filter(m.accounts, func(a *Account) bool { return len(a.Devices) > 0 }) {
		if diff := cmp.Or(
			m.summariesDifference(s, a), m.alertsDifference(s, a), deliveryDifference(s, a),
			sectionsDiffer(s.Sidebars().Sections(a.UID), a.listedSections(Now)),
		); diff != nil {
			m.mismatch(ofAnswers, "an account's state differs from the chat model", diff,
				"after", m.entryText(m.stamp.Index),
				"account", m.accountText(a.UID))
			return
		}
	}
}

func (m *Model) summariesDifference(s *chat.State, a *Account) *difference {
	for _, v := range m.conversations {
		var want chat.Summary
		if v.readableBy(a, Now) {
			want = m.summary(v, a, Now)
		}
		if got, _ := s.Describe(a.UID, chat.Where{ID: v.ID}); got != want {
			return valueDifference(got, want, m.summaryText)
		}
	}
	return nil
}

func (m *Model) alertsDifference(s *chat.State, a *Account) *difference {
	var got, want []uint64
	for _, alert := range s.Notifications().Alerts(a.UID) {
		got = append(got, alert.Message)
	}
	for _, alert := range a.PendingAlerts() {
		want = append(want, alert.Index)
	}
	return listsDiffer(got, want, func(index *uint64) string { return "an alert for entry " + m.entryText(*index) })
}
