package released

// everydayChapter has what is sent later, user groups and custom emoji.
var everydayChapter = chapter{"everyday", storyOpening + `
	cy signup: cy --label desk
	ada room create: ops
	bob room join: ops
	ada send: #ops the plan

	ada send: bob --at yesterday hello => 65
	ada send: bob --at 3/4 hello => 65
	ada send: bob --at 2h --zone UTC hello
	! keep LATER ` + storyItem + `
	bob later
	ada later edit: $LATER hello again
	ada later move: $LATER 6h --zone UTC
	ada later: --zone UTC
	ada later send: $LATER
	ada later cancel: $LATER => 67
	bob history: ada
	ada send: #ops --at 2h --zone UTC --file plan.txt regretted
	! keep LATER ` + storyItem + `
	ada later cancel: $LATER

	ada remind: #ops 'every weekday 9:00' stand-up --zone UTC
	bob remind: 'in 3 hours' tea --zone UTC
	! keep LATER ` + storyItem + `
	bob later send: $LATER
	bob history: bob
	bob later put-off: $LATER 20m --zone UTC
	bob later done: $LATER
	bob me: --status away --until 5h --zone UTC

	bob usergroup create: oncall => 77
	ada usergroup create: bob => 73
	ada usergroup create: oncall bob --description Pager
	dan signup: oncall => 73
	ada usergroup add: oncall cy
	ada usergroup managers: oncall bob
	ada usergroup list
	cy usergroup show: oncall
	cy usergroup show: nothing => 67
	ada send: #ops @oncall look
	bob mentions
	bob usergroup remove: oncall cy
	bob usergroup set: oncall ada
	ada usergroup describe: oncall Answers first
	ada usergroup rename: oncall duty
	ada usergroup delete: duty

	ada emoji add: party dot.png
	ada emoji add: tada dot.png => 73
	ada emoji add: plan plan.txt => 65
	bob react: #ops 1 party
	bob emoji list
	bob emoji remove: party => 77
	ada emoji remove: party
	ada emoji remove: party => 67

	ada send: bob --at 2h --zone UTC suspicious
	! keep LATER ` + storyItem + `
	bob later hold: ada => 77
	ada later hold
	ada later resume: $LATER

	bob remind: #ops 'every day 9:00' rota --zone UTC
	! keep LATER ` + storyItem + `
	bob later skip: $LATER
	bob later send: $LATER
	ada later take: $LATER
`}

// storyItem finds the id of what was just scheduled.
const storyItem = `"id":(\d+)`
