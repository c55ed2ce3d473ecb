package sample

// people lists each account's name followed by its display name. The second account owns the rooms that everyone is in.
const people = `ada Ada Lindqvist, nora Nora Vik, kwame Kwame Boateng, maximiliane Maximiliane von Hohenberg-Sonnenfeld, nquist Nora Quist,
aiko 田中 愛子, amir أمير حداد, ana Ana Luísa Ferreira dos Santos Carvalho, ben Ben Okafor, bo Bo Li,
carla Carla Moretti, chidi Chidi Eze, dana דנה לוי, diego Diego Núñez, elif Elif Yıldız,
emil Emil Sørensen, farah Farah Rahman, finn Finn O'Donoghue, grace Grace Mwangi, hana Hana Nováková,
hugo Hugo Lefèvre, ines Inès Benali, ivan Іван Коваленко, jamal Jamal Carter, jiwoo 김지우,
jo Jo Park, kai Kai Kealoha, lars Lars de Vries, leila Leila Farahani, linh Nguyễn Thùy Linh,
lukasz Łukasz Wiśniewski, maya Maya Goldberg, mei Mei Chen, nikos Νίκος Παππάς, olu Olu Adeyemi,
oscar Óscar Ibáñez, priya Priya Raman, quinn Quinn Taylor, rosa Rosa Quispe, sam Sam Reed,
sam.w Sam Whitfield, sofia Sofia Petrova, tariq Tariq Aziz, thora Þóra Jónsdóttir, tom Tom Becker,
uma Uma Thapa, venkatanarasimha.subramanian Venkatanarasimha Subramanian, wren Wren Ashby, yusuf Yusuf Demir, zoe Zoë Martin`

var titles = []string{"Engineering", "Operations", "Infrastructure", "Design, research and accessibility", "Support",
	"Cartography", "Sales"}

// rooms has one room per line: its name and topic. A * after the name makes the room private.
const rooms = `
#general For everybody at Lantern Maps
#announcements What everybody should know
#alerts From the monitor. Reply in a thread if you take one
#engineering Building and shipping
#design Sketches, and what people make of them
#random Anything but work
#android The app for Android
#backend Tiles, routes and accounts
#customer-northern-railways-timetable-migration Their timetables move to us in spring
#hiring* Open roles and interviews
#incident-slow-tiles-in-southeast-asia-follow-up What we change, so that it does not happen again
#ios The app for iPhones
#leads* Plans and budgets
#map-data Roads, trails and their sources
#marketing Launches and the newsletter
#project-offline-maps Maps without a connection
#project-offline-maps-beta-feedback What testers say
#releases What goes out, and when
#sales Offers and renewals
#security* Reports and audits
#support Questions from customers
#website The site and its shop
#accessibility Screen readers, contrast and large text
#analytics What the numbers say
#büro-zürich The office in Zürich
#documentation Guides and the API reference
#finance* Invoices and forecasts
#infrastructure Servers and networks
#onboarding Your first weeks
#product What we build next
#research Interviews and field tests
#translations Twelve languages
#conferences Talks and booths
#cycling-routes Routing for bicycles
#it-help Laptops and accounts
#legal Licences and contracts
#partners Who builds on our maps
#search-quality Finding the right place
#testing Test plans and devices
#東京オフィス The office in Tokyo`

// exchanges has one short conversation per line, with messages separated by " | ". Two authors alternate.
const exchanges = `
Who has time to read my draft today? | I do, after lunch. How long is it? | Two pages. Thank you!
The plan for next quarter is at https://example.com/plans/next | The second goal looks too large to me. | Agreed, I will split it.
Can we move our weekly meeting to Wednesday? | Wednesday works, but not before ten. | Half past ten, then.
A customer asks whether we have ferry routes in Norway. | We do, since the last update. | Good, I will tell them.
The new build starts in *half* the time. | What did you change? | It no longer loads all fonts first.
Does anybody know why the test account is locked? | That was me, sorry. Try again. | It works :+1:
I am away on Friday. | Is there anything that I should take over? | Only the call at two. My notes are in the calendar.
Five of six testers found the download button at once. | And the sixth? | She looked in the settings, so we add it there too.
Is _Saved places_ or _Favourites_ the better name? | Saved places. It is easier to translate.
The contract came back signed :tada: | Well done! When do they start? | On the first of next month.
Do we still need the old dashboard? | I look at it once a month. | Then it stays until the new one can export.
The checklist is done, except for the screenshots. | Light or dark? | Both, please.
Last week's numbers look too good. | Monday was counted twice. I have corrected it. | A pity, but thanks.
Two new colleagues start next week. Who shows them around? | I can take the first morning.
The hiking map shows a bridge that was removed last year. | Send me the place, and I will fix it. | 46.5586, 7.9081
What did we decide about older phones? | We support them until summer. | I will put that into the guide.
I wrote down what we learned from the launch. | Very useful. May I share it in #general? | Of course.
Is the estimate still three weeks? | Closer to four. The review takes longer than I thought. | Fine. Better to know now.`

// roomExchanges replaces exchanges for specific rooms.
var roomExchanges = map[string]string{
	"#announcements": `
The office is closed next Monday, while the heating is replaced.
Please hand in your travel expenses by the end of the month.
*Northern Railways* has signed for three years. Thanks to everybody who helped!
Our summer meeting will be in Ljubljana. Dates follow next week.`,
	"#alerts": `
:red_circle: *Firing:* the disk of tiles-2 is 91% full | :white_check_mark: *Resolved:* the disk of tiles-2 is 64% full
:red_circle: *Firing:* routes take 2.4 s in Singapore | :white_check_mark: *Resolved:* routes take 180 ms in Singapore
:warning: The certificate of maps.example.com ends in 14 days
:red_circle: *Firing:* the nightly build has failed: https://ci.example.com/4812 | :white_check_mark: *Resolved:* the nightly build passes
:red_circle: *Firing:* the disk of tiles-2 is 93% full`,
}

const weekPlan = `Good morning! This week:
- *Tuesday:* last day for changes to offline maps
- *Thursday:* the release, if #engineering agrees
- *Friday:* demos at three`

const downloadLog = `08:14:02 download alps.map: 412 parts
08:15:40 part 411 stored
08:15:40 part 412 is empty, waiting for more
08:16:10 timeout
`
