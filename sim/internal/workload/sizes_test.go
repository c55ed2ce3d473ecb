package workload_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/workload"
	"parley/sim/internal/world"
	"parley/sim/plan"
)

// constantLimits lists the limits in core that no run makes smaller, by the reason.
var constantLimits = map[string]string{
	// These limits need no small values.
	"they only validate input, and unit tests cover both sides": `
		chat.MaxBlocksBytes chat.MaxButtons chat.MaxCommand chat.MaxDisplayName chat.MaxEmojiBytes chat.MaxEmojiName
		chat.MaxEmojiSide chat.MaxFiles chat.MaxGroupDMMembers chat.MaxImportedEmoji chat.MaxInviteUses
		chat.maxPreviewTextBytes chat.maxPreviewURLBytes
		chat.MaxMonthsApart chat.MaxPixels chat.MaxReason chat.MaxRefusalText chat.MaxRoomName chat.MaxSlashText
		chat.MaxStatus chat.MaxTitle chat.MaxTopic chat.MaxUserGroupDescription chat.MaxWarning chat.MaxWeeksApart
		chat.MinGroupDMMembers chat.maxBackupRecipients chat.maxBucketURL chat.maxPreferenceKeyBytes
		chat.maxPreferenceValueBytes chat.maxClaim chat.maxDomainName chat.maxEndpointBytes chat.maxFailureBytes
		chat.maxFileName chat.maxFileQuota chat.maxFileSize chat.maxFileType chat.maxImportNote chat.maxLabel
		chat.maxMailOptions chat.maxMailURL chat.maxMembersUpperBound chat.maxMessageNote chat.maxName chat.maxOptions
		chat.maxPEM chat.maxPageOriginBytes chat.maxPushHosts chat.maxPushHostsBytes chat.maxReactionBytes
		chat.maxRefreshToken chat.maxRefusedAddresses chat.maxReminder chat.maxRules chat.maxSectionName
		chat.maxSlashHelpBytes chat.maxSlashNameBytes chat.maxSourceIDBytes chat.maxZone chat.MaxOpenEnvelopes
		notify.maxNotifiedText raft.MaxAddress raft.MaxServers raft.MaxTickets raft.MaxVoters replica.MaxImportBytes
		replica.MaxImportMessages replica.maxBotCommandBytes replica.maxExcluded replica.maxPostRecipientBytes
		store.maxRow replica.maxSnapshot chat.maxReportedEmojiBytes chat.MaxInviteRooms chat.MaxKeywords
		chat.MaxKeywordLength chat.MaxButtonLabelBytes chat.MaxFormBytes chat.MaxFormErrorLength chat.MaxFormFields
		chat.MaxInputLength chat.MaxLabelBytes chat.MaxOptions chat.MaxValuesBytes`,
	"they are part of a stored format or of the protocol": `
		chat.maxKey chat.maxReplySeq chat.threadBlock checksum.block store.SnapshotPiece store.pieceBody
		replica.maxSummaryOffset session.MaxAhead chat.pollChecksumBytes chat.maxPollOptions chat.firstDeviceRecordID`,
	"they only limit what a response lists, and unit tests cover both sides": `
		chat.MaxListedStops chat.maxAccountsToReview replica.maxRecentStopLists`,
	"they are local constants that only shorten a text or a list of names": `
		chat.most`,
	"they only tell a salvage which values are impossible, and a seeded unit test covers them": `
		chat.maxEntriesAhead chat.maxFeedLength chat.maxLogIndex`,
	"they are the defaults of settings that runs lower": `
		chat.MaxMembers chat.MaxMemberships chat.MaxRooms chat.MaxRoomsPerAccount chat.maxBlocked feed.Page
		replica.maxEmojiPage`,
	"they are units, ranges of values, or factors of another limit or a timeout": `
		chat.PausedForEver chat.allDays chat.allEvents chat.knownEvents chat.day chat.second chat.size chat.little
		chat.maxGuestUploads logsurvey.uncommittedTailWaitFactor notify.failureExpiry
		notify.summaryAfterDelays raft.highestRate raft.lowestRate raft.limit raft.longestCampaign
		raft.longestQuorumWait raft.longestReadWait raft.longestSaveWait raft.mostPatience raft.paceWindow
		raft.receiptsPerWindow raft.skipFailedLeaderFor replica.attemptsPerAddress replica.batchOfRoom
		replica.feedsShare replica.largeResponseDivisor replica.downAfterTimeouts replica.maxAckWithholding
		replica.maxBroadcastDebt replica.maxListingBytes replica.maxSyncsPerSave replica.minBroadcastDivisor
		replica.perUserMemoryDivisor replica.probeRoundTrips replica.reserveFloorDivisor replica.silentAfter
		replica.smallestChunk replica.surveysPerRetention replica.totalCallsFactor replica.transferRetryTimeouts
		successor.callRoundTrips`,
	"they are small already, at most 16": `
		chat.confirmBurst chat.failuresBeforeLock chat.mailResetBurst chat.maxConcurrentRuleChecks
		chat.maxMissedReasons chat.maxNamedAccounts chat.maxNoticeItems chat.maxNotifiedManagers chat.maxResetRequests
		chat.maxStackedForms
		chat.minLossesForRuleChange files.maxRecheckDoublings mailer.MaxInFlight mailer.maxEagerResets
		mailer.maxSoleFailures mailer.suspectWeight notify.maxSeparateConversations refresh.maxFailedCanaries
		refresh.minCanaries replica.chunkDoublings replica.chunksAhead replica.maxRepairBackoff replica.maxRepeats
		store.maxRestarts replica.mostYields replica.nearby replica.pushTestBurst replica.typingBurst
		session.maxDoublings session.maxOpen session.maxSlowReads watch.maxAttachDoublings`,
	"most logs are longer": `
		raft.chunkLen`,
	"Sizes.SweptMessages cuts a piece shorter": `
		replica.firstSweepBatchSize replica.maxSweepBatchSize`,
	"they pace a server's new connections, which only the load profile simulates": `
		replica.busyQueued replica.busyRunnable replica.floodRunnable replica.paceAboveSessions`,

	// Default runs do not reach the remaining limits.
	"an import that reaches it can't finish, which the imports checker does not excuse": `
		chat.maxOpenThreads`,
	"reaching them stops sign-ins or replication for days, which the liveness checker does not excuse": `
		raft.maxBacklog replica.refusedBurst session.MaxClosed session.MaxRefused`,
	"they are not configurable, and guard against a flood or more values than exist": `
		mailer.maxRefusals raft.maxReads session.maxReadAttempts wallclock.maxKnownZones chat.MaxPrivateBytes
		chat.maxBotPrivateBytes chat.maxBotPrivateItems`,
}

// Every limit in core is configurable, so that the simulator can draw it, or is listed with a reason.
func TestEveryLimitIsAccountedFor(t *testing.T) {
	t.Parallel()
	limits := coreLimits(t)
	listed := strings.Fields(strings.Join(slices.Collect(maps.Values(constantLimits)), " "))
	for _, name := range listed {
		if isSize, found := limits[name]; isSize || !found {
			t.Errorf("%s is not a constant limit in core. Remove it from constantLimits.", name)
		}
	}
	for name, isSize := range limits {
		if !isSize && !slices.Contains(listed, name) {
			t.Errorf("no run makes %s small. Add it to chat.Sizes if Apply depends on it, and otherwise to "+
				"replica.Limits. If neither is possible, list it in constantLimits.", name)
		}
	}
}

// Every field of chat.Sizes and replica.Limits is small in at least one of the first 100 default plans.
func TestEveryConfigurableLimitIsDrawn(t *testing.T) {
	t.Parallel()
	isDrawn := map[string]bool{}
	catalog := world.CatalogOf(workload.Features())
	for seed := range uint64(100) {
		knobs := catalog.Generate(seed+1, plan.Lite).Knobs
		for _, limits := range []any{knobs.Sizes, knobs.Limits} {
			for field, value := range reflect.ValueOf(limits).Fields() {
				isDrawn[field.Name] = isDrawn[field.Name] || !value.IsZero()
			}
		}
	}
	for name, drawn := range isDrawn {
		if !drawn {
			t.Errorf("%s must be drawn in sizes.go", name)
		}
	}
}

// The counts in a replica's configuration that runs reach.
var (
	smallDefaults = []string{"Guesses", "LogGrowth"}
	setByWorld    = []string{"KeepLog", "KeepEntries", "Chunk", "DigestEvery", "SoftSpace", "HardSpace", "OpenCalls",
		"AnswerBytes", "Share", "Feeds", "FileCache", "BroadcastBytes", "DrainAbove", "MaxAppendBytes", "MaxInflight",
		"MaxUncommitted"}
)

// The simulator sets every count in a replica's configuration, unless runs reach its default.
func TestEveryConfiguredCountIsAccountedFor(t *testing.T) {
	t.Parallel()
	notLimits := []string{"StartDate"}
	for _, config := range []reflect.Type{reflect.TypeFor[replica.Config](), reflect.TypeFor[raft.Config]()} {
		for field := range config.Fields() {
			isCount := field.Type == reflect.TypeFor[int]() || field.Type == reflect.TypeFor[int64]()
			if isCount && !slices.Contains(slices.Concat(smallDefaults, notLimits, setByWorld), field.Name) {
				t.Errorf("%v.%s is new. Move it to replica.Limits, or set it in package cluster and list it here.",
					config, field.Name)
			}
		}
	}
}

// ---- Finding the limits in core's source.

// coreLimits returns the integer constants of core that act as limits, as package.name, and whether each is the
// default of a field of chat.Sizes. A constant is a limit if its name says so, or if it is compared by size or passed
// to min. Timeouts are left to TestEveryLongTimeoutIsAccountedFor in package chatfuzz.
func coreLimits(t *testing.T) map[string]bool {
	t.Helper()
	constants := map[string]bool{}
	bounds := map[string]bool{}
	sizes := map[string]bool{}
	err := filepath.WalkDir("../../../core", func(path string, _ fs.DirEntry, err error) error {
		isTest := strings.HasSuffix(path, "_test.go") || strings.HasSuffix(filepath.Dir(path), "test")
		if err != nil || isTest || !strings.HasSuffix(path, ".go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		pkg := file.Name.Name + "."
		for node := range ast.Preorder(file) {
			for _, name := range integerConstants(node) {
				constants[pkg+name] = true
			}
			if isComparison(node) {
				addNames(bounds, pkg, node)
			}
		}
		if filepath.Base(path) == "settings_sizes.go" {
			addNames(sizes, pkg, file)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	limits := map[string]bool{}
	for name := range constants {
		if bounds[name] || limitName.MatchString(name) {
			limits[name] = sizes[name]
		}
	}
	return limits
}

var (
	limitName = regexp.MustCompile(`\.([mM]ax|most|longest|kept)|(AtOnce|Burst|Batch|Page)$`)
	// notCount matches the declaration of a duration, a feature level, an enumeration, a text or an alias.
	notCount = regexp.MustCompile(`(Ns|Ms|Sec|Min) =|Level\d* =|time\.|iota|["'` + "`" + `]|= [\w.]*[a-zA-Z]\w*$`)
)

// integerConstants returns the names of the counts and sizes that a node declares.
func integerConstants(node ast.Node) (names []string) {
	decl, ok := node.(*ast.GenDecl)
	if !ok || decl.Tok != token.CONST {
		return nil
	}
	for _, spec := range decl.Specs {
		v := spec.(*ast.ValueSpec)
		for i, value := range v.Values {
			if name := v.Names[i].Name; v.Type == nil && !notCount.MatchString(name+" = "+types.ExprString(value)) {
				names = append(names, name)
			}
		}
	}
	return names
}

func isComparison(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.BinaryExpr:
		isLength := node.Op == token.EQL && strings.HasPrefix(types.ExprString(node.X), "len(")
		return isLength || slices.Contains([]token.Token{token.LSS, token.LEQ, token.GTR, token.GEQ}, node.Op)
	case *ast.CallExpr:
		return types.ExprString(node.Fun) == "min"
	}
	return false
}

func addNames(set map[string]bool, prefix string, root ast.Node) {
	for node := range ast.Preorder(root) {
		if id, ok := node.(*ast.Ident); ok {
			set[prefix+id.Name] = true
		}
	}
}
