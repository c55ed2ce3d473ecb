package chatfuzz

import (
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// topics lists everything that the swarm can do, and that clients can send during the faults. To generate a new
// command, add a function to its topic's moves, the query that shows its effect to the topic's stateQueries, and its
// errors to WantedErrors. A new feature gets its own topic.
func (s *swarm) topics() []topic {
	return slices.Concat(s.conversationTopics(), s.personalTopics(), s.administrationTopics(), s.signInTopics(),
		[]topic{s.interactionTopic(), s.formTopic(), s.inviteRoomsTopic(), s.keywordTopic()})
}

func (s *swarm) conversationTopics() []topic {
	type job = *jobFuzzer
	conversation := func() []replica.Query {
		return []replica.Query{replica.ListConversations{}, replica.ListMembers{Room: s.messageLocation()},
			replica.History{Conversation: s.conversation.ID, Latest: true, Limit: 8},
			s.threadQuery(s.user, s.conversation, s.messageSeq)}
	}
	return []topic{
		{
			name:  "rooms",
			moves: append(s.roomMoves(), s.asEpisodeUser(s.manageRoom, s.manageRoom, s.manageRoom, s.cleanUpRooms)...),
			scenarios: []func(string){s.restrictWriting, s.useAutoJoin, s.addGuest, s.reachLimits, s.cleanUpSilentMembers,
				s.reclaimRoom, s.adoptAbandonedRoom},
			stateQueries: conversation,
		},
		{
			name:         "room names",
			moves:        []func(){s.renameRoom, s.renameRoom, s.renameRoom, s.claimRoomName, s.archiveOrReopen},
			stateQueries: func() []replica.Query { return append(conversation(), replica.ListRooms{}) },
		},
		{
			name: "room limits",
			moves: append(s.asEpisodeUser(s.cleanUpRooms), s.lowerLimit, s.lowerLimit, s.createRoom, s.createRoom,
				s.toggleMembership, s.toggleMembership, s.archiveOrReopen, s.writeToGroup, s.resetLimits),
			prepare: s.lowerLimit,
			scenarios: append(ignoringUser(s.lowLimitsScenario, s.dailyLimitScenario, s.roomCleanupScenario),
				s.reachLimits),
			stateQueries: conversation,
		},
		{
			name: "guests and group DMs",
			moves: append(s.asEpisodeUser(s.addThreadCommand, s.addThreadCommand, s.addRandomCommand,
				s.addRandomCommand), s.writeToGroup, s.writeToGroup,
				s.inviteAndRemoveGuest, func() { s.makeGuest(s.eitherUser()) }),
			scenarios: ignoringUser(s.conversationScenarios()...),
			stateQueries: func() []replica.Query {
				return append(conversation(), s.randomQuery(s.user), s.withFilters(s.randomSearch("")),
					replica.ListPeople{},
					replica.ListRooms{}, replica.ListBlocked{}, replica.ListConversations{Groups: true})
			},
		},
		{
			name:         "messages",
			moves:        s.messageMoves(),
			prepare:      func() { s.createInitialState(OneMessage) },
			scenarios:    append(ignoringUser(append(s.basicScenarios(), s.editPoll)...), s.editLate),
			stateQueries: conversation,
		},
		{
			name: "erasure", requires: Erasure,
			moves: slices.Concat(s.asEpisodeUser(s.addErasureCommand, s.addErasureCommand, s.eraseUser),
				[]func(){s.reportOrResolve, s.resolveReport, s.resolveReport, s.replyInThread},
				s.onEpisodeTarget(job.sendMessage, job.editOrDelete, job.react, job.setRetention)),
			scenarios: append(ignoringUser(s.erasureScenarios()...), s.moderate, s.reportAdministrator),
			stateQueries: func() []replica.Query {
				return append(conversation(), replica.ListReports{}, s.erasureQuery(s.room))
			},
			cleanUp: s.jobs.clearRetentions,
		},
		{
			name: "files and custom emoji", requires: Files,
			moves: append(s.onEpisodeTarget(job.usePendingFiles, job.usePendingFiles, job.removeAttachment,
				job.download, job.setBucket),
				s.upload, s.upload, s.changeEmoji, s.changeEmoji, s.reactWithEmoji, s.changeEmojiPolicy),
			prepare:      s.addEmoji,
			cleanUp:      func() { s.changeEmoji(); s.removeEmoji() },
			scenarios:    []func(string){s.tryCustomEmoji},
			stateQueries: func() []replica.Query { return append(conversation(), replica.ListEmoji{}, replica.ListPeople{}) },
		},
		s.linkPreviewTopic(),
		{
			name: "user groups",
			moves: []func(){
				func() { s.sendAdminCommand(s.user, s.randomUserGroupChange()) },
				func() { s.sendAs(s.eitherUser(), s.randomUserGroupChange()) },
				func() { s.setUserGroup(s.userGroupName(), s.nameList()) },
				func() {
					s.sendAs(s.eitherUser(), chat.Send{To: s.room.Name, Body: s.uniqueText() + " @" + s.userGroupName()})
				},
				func() {
					s.sendAs(s.user, chat.Edit{In: s.messageLocation(), Seq: s.messageSeq,
						Body: s.uniqueText() + " @" + s.userGroupName()})
				},
			},
			scenarios:    []func(string){s.manageUserGroup, s.mentionChangingGroups, s.requestSameName, s.leaveUserGroup},
			stateQueries: fixedQueries(replica.ListUserGroups{}, replica.ListConversations{}),
		},
	}
}

func (s *swarm) personalTopics() []topic {
	type job = *jobFuzzer
	alerts := slices.Concat(s.onEpisodeTarget(job.sendNotifyingMessages, job.changeNotifiedMessage, job.setNotify),
		s.asEpisodeUser(s.actOnPendingNotification),
		[]func(){s.passTime})
	return []topic{
		{
			name: "sidebar and preferences",
			moves: []func(){s.createSection, s.fillSection, s.fillSection, s.deleteSection, s.changeSection,
				s.changeSection, s.setPreference},
			scenarios:    append(ignoringUser(s.changeSection, s.changeSection), s.setPreferences, s.arrangeSidebar),
			stateQueries: fixedQueries(replica.ListChoices{}),
		},
		{
			name: "scheduled items",
			moves: []func(){s.schedule, s.schedule, s.schedule, s.changeScheduledItem, s.manageReminder, s.manageReminder,
				s.holdScheduledItems, s.awaitScheduledItem, s.jumpClocksAhead},
			prepare:   s.remindRoom,
			scenarios: s.schedulingScenarios(),
			stateQueries: fixedQueries(replica.ListScheduled{}, replica.ListScheduled{}, replica.ListRoomReminders{},
				replica.ListPeople{}),
		},
		{
			name: "push notifications", requires: Notifications,
			moves:        slices.Concat(alerts, s.onEpisodeTarget(job.subscribe), s.asEpisodeUser(s.chooseNotifications)),
			prepare:      s.onEpisodeTarget(job.subscribeAll)[0],
			scenarios:    []func(string){s.changeSubscription},
			stateQueries: fixedQueries(replica.ShowNotify{}),
		},
		{
			name: "email", requires: Notifications,
			moves:        slices.Concat(s.emailMoves(), s.emailMoves(), alerts),
			prepare:      s.addAddress,
			scenarios:    []func(string){s.useEmail},
			stateQueries: fixedQueries(replica.ShowEmail{}, replica.ListInvites{}),
		},
		{
			name: "emailed invitations", requires: Notifications,
			moves: s.asEpisodeUser(s.emailInvitation, s.emailInvitation, s.changeInvitation,
				s.joinWithInvitation, s.manageAccount),
			prepare:      s.addAddress,
			scenarios:    []func(string){s.useInvitation},
			stateQueries: fixedQueries(replica.ListInvites{}),
		},
	}
}

func (s *swarm) administrationTopics() []topic {
	type job = *jobFuzzer
	return []topic{
		{
			name: "accounts",
			moves: append(s.accountMoves(), s.asEpisodeUser(s.manageAccount, s.manageAccount, s.manageAccount,
				s.signOutDevice, s.resetPassword)...),
			prepare:      func() { s.createInitialState(OneAccount) },
			scenarios:    []func(string){s.offboardUser, s.signInToDeviceLimit},
			stateQueries: s.adminQueries,
		},
		{
			name:  "settings",
			moves: []func(){s.changeHarmlessSetting, s.changeHarmlessSetting, s.changeSetting, s.toggleWarning},
			scenarios: append(ignoringUser(s.changeAllHarmlessSettings, s.changeAllHarmlessSettings, s.shortenIdleLimit),
				s.switchLoginPolicy),
			stateQueries: fixedQueries(replica.ListSettings{}),
		},
		{
			name: "bots and webhooks",
			moves: append(s.onEpisodeTarget(job.addIntegrations, job.changeToken), s.createOrUseBot,
				s.createOrUseWebhook, s.changeWebhook, s.changeWebhook, s.deliverToBot, s.removeAccount,
				func() { s.resumePaused(s.user) },
				func() { s.postTwice(s.recentToken()) },
				func() { s.configureBot(s.user, s.jobs.botName()) }),
			prepare:      s.onEpisodeTarget(job.addIntegrations)[0],
			scenarios:    []func(string){s.useWebhook, s.useBot, s.useBot, s.readAsOutsideBot, s.setAllBotOptions},
			stateQueries: s.adminQueries,
		},
		{
			name: "revocation and name reuse", requires: needsOwnCluster,
			moves:        s.asEpisodeUser(s.stealAccount, s.resumePaused, s.reuseName),
			prepare:      s.asEpisodeUser(s.reuseName)[0],
			stateQueries: s.adminQueries,
		},
		{
			name: "imports", requires: needsOwnCluster,
			moves: s.asEpisodeUser(s.importAccounts, s.importAccounts, s.importAccounts, s.importConversation,
				s.expireImportedMessages, s.restoreRooms, s.importWithLimitedHistory),
			prepare:      s.asEpisodeUser(s.importWithLimitedHistory)[0],
			scenarios:    []func(string){s.importConversation, s.importConversation, s.importConversation, s.restoreRooms},
			stateQueries: s.adminQueries,
		},
		{
			name: "certificates", requires: needsOwnCluster,
			moves: append(s.onEpisodeTarget(job.orderCertificate, job.orderCertificate, job.orderCertificate, job.setDomain),
				func() { s.commitAsOperator(chat.ConfirmRestore{Epoch: 1}) }),
			prepare:      s.onEpisodeTarget(job.setDomain)[0],
			stateQueries: fixedQueries(replica.ListSettings{}),
		},
	}
}

func (s *swarm) signInTopics() []topic {
	c := s.signIns
	reads := fixedQueries(replica.Whoami{}, replica.ListFactors{}, replica.ListAccounts{}, replica.ListDevices{})
	return []topic{
		{
			name: "2FA and device approvals", requires: needsOwnCluster,
			moves: s.asSignedInUser(c.tryAnyMethod, c.useProofTwice, c.addFactor, c.addFactor, c.removeFactor,
				c.removeFactor, c.guessCodes, c.createAndUseGrant, c.createAndUseGrant, c.useRescueLink,
				c.resetWithFactor, c.resetByEmail, c.changeAccount, c.changeSetting, c.raceProof, c.revokePasskey),
			stateQueries: reads, cleanUp: s.relaxSignInPolicy,
		},
		{
			name: "SSO", requires: needsOwnCluster,
			moves: s.asSignedInUser(c.linkToSSO, c.linkToSSO, c.signUpWithSSO, c.claimImportedAccount,
				c.removeAtProvider, c.disruptRefresh, c.logOutAtProvider, c.logOutAtProvider, c.moveProvider,
				c.returnAfterLeaving, c.changeAccount, c.tightenPolicy, c.tryAnyMethod),
			prepare: c.setProvider,
			scenarios: append(ignoringUser(c.replaceAdministrator, c.renameGroup), c.rejectAllTokens,
				c.endNewestSession),
			stateQueries: reads, cleanUp: s.relaxSignInPolicy,
		},
	}
}

// WantedErrors lists, by command, the errors that the moves and scenarios must trigger. TestRules in package sim fails if
// one of them never occurs.
var WantedErrors = map[string][]chat.Code{
	"Send": {chat.NoSuchUser, chat.BadGroup, chat.Blocked, chat.Empty, chat.NoSuchMessage,
		chat.IsReply, chat.QueueFull},
	"Edit":          {chat.NoSuchMessage, chat.NotAllowed, chat.TooLate, chat.Unsent, chat.PollHasVotes},
	"ChangeRoom":    {chat.NameTaken, chat.NoSuchRoom, chat.NoSuchUser, chat.NotMember, chat.NotAllowed},
	"ConfigureRoom": {chat.NoSuchRoom, chat.NotMember, chat.NotAllowed, chat.BadName, chat.NameTaken},
	"SetRoomOption": {chat.NoSuchRoom, chat.NotMember, chat.NotAllowed},
	"Interact":      {chat.BadValue, chat.FormBusy, chat.ItemGone},
	"SetChoice":     {chat.BadChoice},
	"ChangeSidebar": {chat.NoSuchSection, chat.NotAllowed, chat.BadText, chat.NoSuchRoom},
	"AddEmoji":      {chat.NotAllowed, chat.BadEmojiName, chat.NoSuchFile},
	"RemoveEmoji":   {chat.NoSuchEmoji},
	"React": {chat.NoSuchRoom, chat.NoSuchUser, chat.NotMember, chat.NoSuchMessage, chat.Blocked, chat.BadEmoji,
		chat.TooManyReactions, chat.Unsent},
	"Pin":           {chat.NoSuchRoom, chat.NoSuchMessage},
	"Follow":        {chat.NoSuchMessage, chat.IsReply},
	"MarkThread":    {chat.NoSuchMessage, chat.IsReply},
	"CreateInvite":  {chat.NoSuchRoom},
	"SetProfile":    {chat.TooLarge, chat.BadText},
	"EndDevices":    {chat.NotAdmin, chat.NoSuchUser},
	"CreateReset":   {chat.NoPasswords, chat.BadReset},
	"Subscribe":     {chat.BadSubscription},
	"RemoveMessage": {chat.NoSuchRoom, chat.NoSuchMessage, chat.NotAllowed, chat.Unsent},
	"ReportMessage": {chat.NoSuchMessage, chat.Yourself, chat.Unsent, chat.BadText, chat.TooLarge},
	"DismissReport": {chat.NotAdmin, chat.NoSuchReport},
	"DeleteRoom":    {chat.NotAdmin, chat.NoSuchRoom, chat.NotConfirmed, chat.NotAllowed},
	"EraseUser":     {chat.NotAdmin, chat.NoSuchUser, chat.Yourself},
	"SetRetention":  {chat.NotAdmin, chat.NoSuchRoom, chat.BadRetention},
	"CreateHook":    {chat.NoSuchRoom, chat.NotAllowed, chat.BadName, chat.BadToken},
	"Offboard":      {chat.NoSuchUser, chat.Yourself, chat.BadHandover},
	"TakeHook":      {chat.NoSuchHook},
	"SetHookOption": {chat.NoSuchHook, chat.BadSetting},
	"RevokeHook":    {chat.NoSuchHook},
	"CreateBot":     {chat.NotAdmin, chat.NameTaken},
	"SetBotToken":   {chat.NoSuchUser, chat.NotBot, chat.BadToken},
	"SetBotOption":  {chat.NoSuchUser, chat.NotBot, chat.BadSetting},
	"NoteRefusal":   {chat.NoSuchHook, chat.BadText},
	"NoteDelivery":  {chat.NotBot, chat.BadText},
	"FinishRestore": {chat.Suspended},
	"Post":          {chat.NoSuchHook, chat.Suspended, chat.Paused, chat.NoSuchRoom, chat.Empty},
	"ResumeProgram": {chat.NoSuchHook, chat.NotAdmin},
	"ReleaseName":   {chat.NotAdmin, chat.NameTaken, chat.NoSuchUser},
	"SetRole":       {chat.NoSuchRoom},
	"ImportAccount": {chat.BadImport, chat.BadName, chat.NameTaken, chat.NoSuchUser},
	"BeginImport":   {chat.BadName},
	"ImportMessage": {chat.NoSuchRoom, chat.NotAllowed, chat.NotMember, chat.NoSuchMessage},
	"AdjustImport":  {chat.NoSuchRoom},
	"RematchImport": {chat.NoSuchUser, chat.NotAllowed},
	"FinishImport":  {chat.NoSuchRoom, chat.NameTaken, chat.Empty, chat.BadGroup},

	"FinishLimitedImport": {chat.BadImport},

	"ChangeUserGroup": {chat.NotAdmin, chat.NotAllowed, chat.NoSuchUserGroup, chat.BadName, chat.NameTaken,
		chat.TooLarge, chat.BadText,
		chat.NoSuchUser},
	"Schedule": {chat.BadSchedule, chat.BadTime, chat.TooManyScheduled, chat.NoSuchUser, chat.NoSuchRoom,
		chat.NoSuchMessage, chat.Empty,
		chat.TooLarge},
	"ChangeScheduled": {chat.Gone, chat.BadSchedule, chat.BadTime},
	"HoldScheduled":   {chat.NotAdmin, chat.NoSuchUser},
	"ManageScheduled": {chat.Gone, chat.BadSchedule, chat.NoSuchRoom},
	"ManageReminder":  {chat.Gone, chat.BadSchedule, chat.BadTime},
	"Fire":            {chat.Suspended, chat.NoSuchUser, chat.NoSuchRoom, chat.Blocked, chat.NotAllowed},

	"SetEmail":         {chat.MailOff, chat.BadEmail, chat.ProofNeeded},
	"ConfirmEmail":     {chat.NoSuchConfirmation},
	"MailInvite":       {chat.MailOff, chat.BadEmail, chat.NotAdmin, chat.NotAllowed},
	"ResendInvite":     {chat.NotAdmin, chat.NoSuchInvite},
	"AnswerEmailOffer": {chat.NoSuchConfirmation},

	"Signup":   {chat.FactorNeeded, chat.CompanySignIn},
	"Login":    {chat.CodeNeeded, chat.FactorNeeded, chat.BadCode, chat.CodeUsed, chat.BadProof, chat.Paused},
	"UseReset": {chat.CodeNeeded},
	"SignIn": {chat.BadProof, chat.ProofSpent, chat.ProviderAway, chat.NotAdmitted,
		chat.NoSuchReset, chat.CodeNeeded},
	"LinkProvider":  {chat.ProofNeeded, chat.OtherIdentity},
	"ApproveDevice": {chat.ProofNeeded},
	"AddFactor":     {chat.ProofNeeded, chat.CompanySignIn, chat.BadProof},
	"RemoveFactor":  {chat.ProofNeeded, chat.NoSuchFactor},
}

// relaxSignInPolicy lifts the requirements that would lock the users out.
func (s *swarm) relaxSignInPolicy() {
	for _, set := range []chat.Set{{Name: "second-factor", Value: "optional"}, {Name: "company-sign-in", Value: "optional"},
		{Name: "session-max", Value: "off"}, {Name: "session-idle", Value: "off"}} {
		if s.model.Setting(set.Name) != set.Value {
			s.commitAsOperator(set)
		}
	}
}

// upload uploads a file and waits until it can be used.
func (s *swarm) upload() { s.uploadAs(s.user) }

func (s *swarm) uploadAs(name string) {
	before := len(s.model.Files())
	s.jobs.upload(jobTarget{name, s.room})
	s.cluster.Wait(func() bool {
		files := s.model.Files()
		return len(files) > before && files[before].IsPending(chatmodel.Now)
	})
}

// A client's command that needs new I/O in realnet also belongs in the chaos test's workload. TestEveryCommand requires
// every other one to be listed here.
//
// Only simulated: AddFactor AnswerEmailOffer ApproveDevice AskPushKey Block ChangeSidebar CleanRooms ConfirmEmail
// Only simulated: CreateBot CreateInvite CreateReset CreateSinglePassword EndDevices HandleInteraction HoldScheduled
// Only simulated: Interact LeaveRooms LinkProvider Login Logout MailInvite ManageReminder MarkPrivate Offboard Passwd
// Only simulated: Prove ReleaseName RemoveEmail RemoveFactor ResendInvite ResetFactors ResetPassword Resume
// Only simulated: ResumeProgram RevokeInvite Set SetBotOption SetBotToken SetEmail SetEmailNotify SetHookOption
// Only simulated: SetPhoto SetProfile SetSlashCommand SignIn Subscribe Suspend Unblock Unlink Unsubscribe UseReset
// Only simulated: Void
