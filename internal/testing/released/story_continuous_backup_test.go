package released

// continuousBackupChapter takes a backup on demand, and restores a room to a point in time.
var continuousBackupChapter = chapter{"continuous-backup", storyOpening + `
	! write backup.key AGE-SECRET-KEY-1G2JGE25XNU7DFW2Z4X847UPTRF2FREHUT4H8Z3AWPCJG89Y79NHS9NFJDW
	parleyd set: backup-recipient age1l0sdcxfdr96y4rkdyl86h5rzp9m8p4z8gyr04khf77a5gv3yk3hqdcsrzf --data n1
	parleyd set: backup-continuous on --data n1
	ada room create: plans
	ada send: #plans 'before the deletion'
	parleyd backup now: --data n1
	parleyd room delete: plans --confirm plans --data n1
	! await parleyd backup history: --identity backup.key --data n1 ~ #plans
	! keep POINT --at (\d+)
	parleyd backup history: --identity backup.key --data n1
	parleyd room restore: plans --at $POINT --with-members --identity backup.key --yes --data n1
	ada history: #plans
	parleyd backup setup: $DIR/elsewhere --identity backup.key --data n1
`}
