# man.awk converts a page in docs/cli to input for go-md2man.
NR == 1 {
	printf "%% \"%s\" \"1\" \"%s\" \"kluster %s\"\n\n# NAME\n\n", toupper(name), date, version
	next
}
NR == 3 {
	print name " - " $0
	next
}
NR == 5 && !/^#/ { print "# DESCRIPTION\n" }
/^## / {
	print toupper(substr($0, 2))
	next
}
/^\* \[/ { # a link to another page
	match($0, /\[[^]]*\]/)
	page = substr($0, RSTART + 1, RLENGTH - 2)
	gsub(/ /, "-", page)
	sub(/\[.*\)/, "**" page "**(1)")
}
{ print }
