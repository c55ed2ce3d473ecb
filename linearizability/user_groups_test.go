package linearizability

import "testing"

// A user group holds its name against accounts and other groups, until it is renamed or deleted.
func TestUserGroupNames(t *testing.T) {
	const (
		oncall  = "d1 admin create-user-group OnCall = room=20 @20;"
		renamed = oncall + "d1 admin rename-user-group sre to=oncall = room=20 @21;"
		taken   = "! E_NAME_TAKEN"
		missing = "! E_NO_SUCH_USER_GROUP"
	)
	judgeAnswers(t, [][3]string{
		{oncall + "d3 signup oncall", taken, "= 99"},
		{oncall + "d1 admin create-bot oncall to=token-b", taken, "= uid=99"},
		{oncall + "operator admin import-member oncall", taken, "= uid=99"},
		{oncall + "operator admin import-label oncall", "= uid=99", taken},
		{oncall + "operator admin create-user-group oncall", taken, "= room=99"},
		{oncall + "d3 login oncall", "! E_NO_SUCH_USER", "= 20 2 0"},
		{oncall + "d2 list - - 9", "= ann Bob", "= ann Bob OnCall"},
		{"d1 admin create-user-group bob", taken, "= room=99"},
		{"d1 admin create-user-group sre", "= room=99", taken},
		{"d2 delete = @13; d1 admin create-user-group bob", "= room=99", taken},
		{oncall + "d1 admin rename-user-group bob to=oncall", taken, "= room=20"},
		{oncall + "d1 admin rename-user-group ONCALL room=20", "= room=20", taken},
		{oncall + "d1 admin rename-user-group bob to=oncall " + taken + " @21; d3 signup oncall", taken, "= 99"},
		{renamed + "d3 signup oncall", "= 99", taken},
		{renamed + "d3 signup sre", taken, "= 99"},
		{renamed + "d1 admin change-user-group - to=oncall", missing, "= room=20"},
		{renamed + "d1 admin change-user-group - to=sre", "= room=20", "= room=21"},
		{renamed + "d1 admin delete-user-group - room=20 = room=20 @22; d3 signup sre", "= 99", taken},
		{oncall + "d1 admin delete-user-group - to=oncall = room=20 @21; d1 admin delete-user-group - room=20",
			missing, "= room=20"},
		{"a: d1 admin create-user-group sre; a info; d3 signup sre " + taken + " @21; d4 signup sre", taken, "= 99"},
		{"a: d1 admin create-user-group sre; a info; d1 admin delete-user-group - room=20 = room=20 @21; d3 signup sre",
			"= 99", taken},
		{oncall + "a: d1 admin delete-user-group - to=oncall; a info; d3 signup oncall = 22 @22; d1 admin change-user-group - room=20",
			missing, "= room=20"},
		{withBot + "d1 admin create-user-group sre = room=21 @21; token-b admin change-user-group - to=sre",
			"= room=21", missing},
	})
}

// A recording that meets a user group of somebody who did not record accuses no server.
func TestUserGroupsOfOthersAreNotJudged(t *testing.T) {
	judgeBothWays(t, "d1 admin change-user-group - to=sre = room=7 @13", Unknown, RulePart)
	judgeBothWays(t, "d1 admin create-user-group sre ! E_NAME_TAKEN @13", Unknown, RulePart)
}
