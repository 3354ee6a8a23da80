apiVersion: v2
name: till
description: A chart with the traits of public ones. It knows nothing of fleets.
version: 1.0.0
