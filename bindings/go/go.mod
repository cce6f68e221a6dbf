module idgen.invalid/idgen

go 1.27
