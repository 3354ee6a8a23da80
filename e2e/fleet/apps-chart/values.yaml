image: till:1
key: first
