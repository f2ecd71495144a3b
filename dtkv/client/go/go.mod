module dongting

go 1.19
