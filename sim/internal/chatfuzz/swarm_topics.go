package chatfuzz

import (
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
)

// topics lists everything that the swarm can do, and that clients can send as moves during the faults. To generate a
// new command, add a move to its topic, and add the query that shows its effect to the topic's reads. A new feature
// gets its own topic.
func (s *swarm) topics() []topic {
	return slices.Concat(s.conversationTopics(), s.personalTopics(), s.administrationTopics(), s.signInTopics(),
		[]topic{s.interactionTopic(), s.inviteRoomsTopic(), s.keywordTopic()})
}

func (s *swarm) conversationTopics() []topic {
	type job = *jobFuzzer
	conversation := func() []replica.Query {
		return []replica.Query{replica.ListConversations{}, replica.ListMembers{Room: s.in()},
			replica.History{Conversation: s.place.ID, Latest: true, Limit: 8}, s.threadQuery(s.person, s.place, s.seq)}
	}
	return []topic{
		{
			name:  "rooms",
			moves: append(s.roomMoves(), s.byUser(s.manageRoom, s.manageRoom, s.manageRoom, s.clean)...),
			stories: []func(string){s.restrictWriting, s.useAutoJoin, s.addGuest, s.reachLimits, s.cleanUpReaders,
				s.reclaimRoom, s.adoptAbandonedRoom},
			reads: conversation,
		},
		{
			name:  "room names",
			moves: []func(){s.renameRoom, s.renameRoom, s.renameRoom, s.claimRoomName, s.archiveOrReopen},
			reads: func() []replica.Query { return append(conversation(), replica.ListRooms{}) },
		},
		{
			name: "room limits",
			moves: append(s.byUser(s.clean), s.lowerLimit, s.lowerLimit, s.createRoom, s.createRoom, s.toggleMembership,
				s.toggleMembership, s.archiveOrReopen, s.writeToGroup, s.liftLimits),
			prepare: s.lowerLimit,
			stories: append(anyUser(s.lowLimits, s.dailyLimit, s.cleanUp), s.reachLimits),
			reads:   conversation,
		},
		{
			name: "guests and group DMs",
			moves: append(s.byUser(s.threadMove, s.threadMove, s.randomMove, s.randomMove), s.writeToGroup, s.writeToGroup,
				s.inviteAndRemoveGuest, func() { s.makeGuest(s.either()) }),
			stories: anyUser(s.conversationStories()...),
			reads: func() []replica.Query {
				return append(conversation(), s.query(s.person), s.withFilters(s.search("")), replica.ListPeople{},
					replica.ListRooms{}, replica.ListBlocked{}, replica.ListConversations{Groups: true})
			},
		},
		{
			name:    "messages",
			moves:   s.messageMoves(),
			prepare: func() { s.populate(OneMessage) },
			stories: append(anyUser(append(s.basicStories(), s.editPoll)...), s.editLate),
			reads:   conversation,
		},
		{
			name: "erasure", needs: Erasure,
			moves: slices.Concat(s.byUser(s.erasureMove, s.erasureMove, s.eraseUser), []func(){s.report, s.resolveReport, s.resolveReport, s.replyInThread},
				s.onSubject(job.write, job.revise, job.react, job.setRetention)),
			stories: append(anyUser(s.erasureStories()...), s.moderate, s.reportAdministrator),
			reads: func() []replica.Query {
				return append(conversation(), replica.ListReports{}, s.erasureQuery(s.room))
			},
			restore: s.jobs.endRetentions,
		},
		{
			name: "files and custom emoji", needs: Files,
			moves: append(s.onSubject(job.usePendingFiles, job.usePendingFiles, job.unshare, job.download, job.setBucket),
				s.upload, s.upload, s.changeEmoji, s.changeEmoji, s.reactWithEmoji, s.changeEmojiPolicy),
			prepare: s.addEmoji,
			restore: func() { s.changeEmoji(); s.removeEmoji() },
			stories: []func(string){s.tryCustomEmoji},
			reads:   func() []replica.Query { return append(conversation(), replica.ListEmoji{}, replica.ListPeople{}) },
		},
		{
			name: "user groups",
			moves: []func(){
				func() { s.administer(s.person, s.groupChange()) },
				func() { s.do(s.either(), s.groupChange()) },
				func() { s.setUserGroup(s.userGroupName(), s.nameList()) },
				func() { s.do(s.either(), chat.Send{To: s.room.Name, Body: s.text() + " @" + s.userGroupName()}) },
				func() { s.do(s.person, chat.Edit{In: s.in(), Seq: s.seq, Body: s.text() + " @" + s.userGroupName()}) },
			},
			stories: []func(string){s.manageUserGroup, s.mentionChangingGroups, s.competeForName, s.leaveUserGroup},
			reads:   queries(replica.ListUserGroups{}, replica.ListConversations{}),
		},
	}
}

func (s *swarm) personalTopics() []topic {
	type job = *jobFuzzer
	alerts := slices.Concat(s.onSubject(job.alert, job.changeAlert, job.setNotify), s.byUser(s.actOnAlert),
		[]func(){s.passTime})
	return []topic{
		{
			name: "sidebar and preferences",
			moves: []func(){s.createSection, s.fillSection, s.fillSection, s.deleteSection, s.changeSection,
				s.changeSection, s.setChoice},
			stories: append(anyUser(s.changeSection, s.changeSection), s.setPreferences, s.arrangeSidebar),
			reads:   queries(replica.ListChoices{}),
		},
		{
			name: "scheduled items",
			moves: []func(){s.schedule, s.schedule, s.schedule, s.reviseItem, s.manageReminder, s.manageReminder,
				s.holdItems, s.awaitItem, s.visitFuture},
			prepare: s.remindRoom,
			stories: s.schedulingStories(),
			reads: queries(replica.ListScheduled{}, replica.ListScheduled{}, replica.ListRoomReminders{},
				replica.ListPeople{}),
		},
		{
			name: "push notifications", needs: Notifications,
			moves:   slices.Concat(alerts, s.onSubject(job.subscribe), s.byUser(s.chooseNotifications)),
			prepare: s.onSubject(job.subscribeAll)[0],
			stories: []func(string){s.changeSubscription},
			reads:   queries(replica.ShowNotify{}),
		},
		{
			name: "email", needs: Notifications,
			moves:   slices.Concat(s.emailMoves(), s.emailMoves(), alerts),
			prepare: s.addAddress,
			stories: []func(string){s.useEmail},
			reads:   queries(replica.ShowEmail{}, replica.ListInvites{}),
		},
		{
			name: "emailed invitations", needs: Notifications,
			moves:   s.byUser(s.emailInvitation, s.emailInvitation, s.changeInvitation, s.joinWithInvitation, s.manageAccount),
			prepare: s.addAddress,
			stories: []func(string){s.useInvitation},
			reads:   queries(replica.ListInvites{}),
		},
	}
}

func (s *swarm) administrationTopics() []topic {
	type job = *jobFuzzer
	return []topic{
		{
			name:    "accounts",
			moves:   append(s.accountMoves(), s.byUser(s.manageAccount, s.manageAccount, s.manageAccount, s.endDevices, s.resetPassword)...),
			prepare: func() { s.populate(OneAccount) },
			stories: []func(string){s.offboardUser, s.signInOften},
			reads:   s.adminQueries,
		},
		{
			name:  "settings",
			moves: []func(){s.changeHarmlessSetting, s.changeHarmlessSetting, s.changeSetting, s.warn},
			stories: append(anyUser(s.changeAllHarmlessSettings, s.changeAllHarmlessSettings, s.shortenIdleLimit),
				s.switchLoginPolicy),
			reads: queries(replica.ListSettings{}),
		},
		{
			name: "bots and webhooks",
			moves: append(s.onSubject(job.addPrograms, job.changeToken), s.bot, s.hook, s.changeHook, s.changeHook,
				s.deliverToBot, s.endAccount,
				func() { s.resumePaused(s.person) },
				func() { s.postTwice(s.recentToken()) },
				func() { s.configureBot(s.person, s.jobs.bot()) }),
			prepare: s.onSubject(job.addPrograms)[0],
			stories: []func(string){s.useHook, s.useBot, s.useBot, s.readAsOutsideBot, s.setAllBotOptions},
			reads:   s.adminQueries,
		},
		{
			name: "revocation and name reuse", needs: ownCluster,
			moves:   s.byUser(s.stealAccount, s.resumePaused, s.reuseName),
			prepare: s.byUser(s.reuseName)[0],
			reads:   s.adminQueries,
		},
		{
			name: "imports", needs: ownCluster,
			moves: s.byUser(s.importAccounts, s.importAccounts, s.importAccounts, s.importConversation, s.ageImports,
				s.restoreRooms, s.importWithLimitedHistory),
			prepare: s.byUser(s.importWithLimitedHistory)[0],
			stories: []func(string){s.importConversation, s.importConversation, s.importConversation, s.restoreRooms},
			reads:   s.adminQueries,
		},
		{
			name: "certificates", needs: ownCluster,
			moves: append(s.onSubject(job.orderCertificate, job.orderCertificate, job.orderCertificate, job.setDomain),
				func() { s.commitAsOperator(chat.ConfirmRestore{Epoch: 1}) }),
			prepare: s.onSubject(job.setDomain)[0],
			reads:   queries(replica.ListSettings{}),
		},
	}
}

func (s *swarm) signInTopics() []topic {
	c := s.signIns
	reads := queries(replica.Whoami{}, replica.ListFactors{}, replica.ListAccounts{}, replica.ListDevices{})
	return []topic{
		{
			name: "2FA and device approvals", needs: ownCluster,
			moves: s.bySignedInUser(c.tryAnyMethod, c.useTwice, c.addFactor, c.addFactor, c.removeFactor, c.removeFactor,
				c.guessCodes, c.grant, c.grant, c.rescue, c.resetWithFactor, c.resetByEmail, c.changeAccount,
				c.changeSetting, c.raceProof, c.revokePasskey),
			reads: reads, restore: s.relaxSignIn,
		},
		{
			name: "SSO", needs: ownCluster,
			moves: s.bySignedInUser(c.link, c.link, c.join, c.claim, c.leaveCompany, c.disruptRefresh, c.logOutAtProvider,
				c.logOutAtProvider, c.moveProvider, c.returnAfterLeaving, c.changeAccount, c.tightenPolicy, c.tryAnyMethod),
			prepare: c.setProvider,
			stories: append(anyUser(c.replaceAdministrator, c.renameGroup), c.rejectAllTokens, c.endNewestSession),
			reads:   reads, restore: s.relaxSignIn,
		},
	}
}

// relaxSignIn lifts the requirements that would lock the users out.
func (s *swarm) relaxSignIn() {
	for _, set := range []chat.Set{{Name: "second-factor", Value: "optional"}, {Name: "company-sign-in", Value: "optional"},
		{Name: "session-max", Value: "off"}, {Name: "session-idle", Value: "off"}} {
		if s.model.Setting(set.Name) != set.Value {
			s.commitAsOperator(set)
		}
	}
}

// upload uploads a file and waits until it can be used.
func (s *swarm) upload() { s.uploadAs(s.person) }

func (s *swarm) uploadAs(name string) {
	before := len(s.model.Files())
	s.jobs.upload(target{name, s.room})
	s.cluster.Wait(func() bool {
		files := s.model.Files()
		return len(files) > before && files[before].IsPending(chatmodel.Now)
	})
}
