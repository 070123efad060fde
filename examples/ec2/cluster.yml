AWSTemplateFormatVersion: "2010-09-09"
Description: Three masters and two agents for Provision

Parameters:
  # Not an SSM parameter: a newer image would replace every instance at the next stack update.
  ImageId:
    Type: AWS::EC2::Image::Id
    Description: An Ubuntu 24.04 image
  KeyName:
    Type: AWS::EC2::KeyPair::KeyName
    Description: The key pair for SSH
  VpcId:
    Type: AWS::EC2::VPC::Id
  Subnet1:
    Type: AWS::EC2::Subnet::Id
    Description: A subnet with a route to an internet gateway, in an availability zone that offers the instance types
  Subnet2:
    Type: AWS::EC2::Subnet::Id
    Description: Such a subnet in a second availability zone
  Subnet3:
    Type: AWS::EC2::Subnet::Id
    Description: Such a subnet in a third availability zone
  SshCidr:
    Type: String
    Description: The controller's address, such as 203.0.113.5/32
    AllowedPattern: '^(\d{1,3}\.){3}\d{1,3}/\d{1,2}$'
  WebCidr:
    Type: String
    Description: The network that may connect to ports 80 and 443
    Default: 0.0.0.0/0
    AllowedPattern: '^(\d{1,3}\.){3}\d{1,3}/\d{1,2}$'
  MasterType:
    Type: String
    Default: t3.small
  AgentType:
    Type: String
    Default: t3.medium
  MasterDiskGb:
    Type: Number
    Default: 20
    MinValue: 20
  AgentDiskGb:
    Type: Number
    Default: 40
    MinValue: 40
  AgentProfile:
    Type: String
    Description: The name of an instance profile for the agents, such as one that may pull from ECR
    Default: ""

Conditions:
  HasAgentProfile: !Not [!Equals [!Ref AgentProfile, ""]]

Resources:
  SecurityGroup:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: SSH, web traffic, and all traffic between the cluster hosts
      VpcId: !Ref VpcId
      SecurityGroupIngress:
        - {IpProtocol: tcp, FromPort: 22, ToPort: 22, CidrIp: !Ref SshCidr}
        - {IpProtocol: tcp, FromPort: 80, ToPort: 80, CidrIp: !Ref WebCidr}
        - {IpProtocol: tcp, FromPort: 443, ToPort: 443, CidrIp: !Ref WebCidr}

  # A separate resource, because a group cannot refer to itself.
  ClusterTraffic:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      GroupId: !GetAtt SecurityGroup.GroupId
      IpProtocol: "-1"
      SourceSecurityGroupId: !GetAtt SecurityGroup.GroupId

  # The hop limit of 1 keeps bridged containers away from the instance's metadata and credentials.
  LaunchTemplate:
    Type: AWS::EC2::LaunchTemplate
    Properties:
      LaunchTemplateName: !Ref "AWS::StackName"
      LaunchTemplateData:
        MetadataOptions: {HttpTokens: required, HttpPutResponseHopLimit: 1}

  # If an update replaces an instance, UpdateReplacePolicy keeps the old one and its disk.
  Master1:
    Type: AWS::EC2::Instance
    UpdateReplacePolicy: Retain
    DeletionPolicy: Delete
    Properties:
      ImageId: !Ref ImageId
      InstanceType: !Ref MasterType
      KeyName: !Ref KeyName
      SubnetId: !Ref Subnet1
      SecurityGroupIds: [!GetAtt SecurityGroup.GroupId]
      LaunchTemplate: {LaunchTemplateId: !Ref LaunchTemplate, Version: "1"}
      BlockDeviceMappings:
        - DeviceName: /dev/sda1
          Ebs: {VolumeType: gp3, VolumeSize: !Ref MasterDiskGb, Encrypted: true}
      Tags: [{Key: Name, Value: !Sub "${AWS::StackName}-master1"}]

  Master2:
    Type: AWS::EC2::Instance
    UpdateReplacePolicy: Retain
    DeletionPolicy: Delete
    Properties:
      ImageId: !Ref ImageId
      InstanceType: !Ref MasterType
      KeyName: !Ref KeyName
      SubnetId: !Ref Subnet2
      SecurityGroupIds: [!GetAtt SecurityGroup.GroupId]
      LaunchTemplate: {LaunchTemplateId: !Ref LaunchTemplate, Version: "1"}
      BlockDeviceMappings:
        - DeviceName: /dev/sda1
          Ebs: {VolumeType: gp3, VolumeSize: !Ref MasterDiskGb, Encrypted: true}
      Tags: [{Key: Name, Value: !Sub "${AWS::StackName}-master2"}]

  Master3:
    Type: AWS::EC2::Instance
    UpdateReplacePolicy: Retain
    DeletionPolicy: Delete
    Properties:
      ImageId: !Ref ImageId
      InstanceType: !Ref MasterType
      KeyName: !Ref KeyName
      SubnetId: !Ref Subnet3
      SecurityGroupIds: [!GetAtt SecurityGroup.GroupId]
      LaunchTemplate: {LaunchTemplateId: !Ref LaunchTemplate, Version: "1"}
      BlockDeviceMappings:
        - DeviceName: /dev/sda1
          Ebs: {VolumeType: gp3, VolumeSize: !Ref MasterDiskGb, Encrypted: true}
      Tags: [{Key: Name, Value: !Sub "${AWS::StackName}-master3"}]

  Agent1:
    Type: AWS::EC2::Instance
    UpdateReplacePolicy: Retain
    DeletionPolicy: Delete
    Properties:
      ImageId: !Ref ImageId
      InstanceType: !Ref AgentType
      KeyName: !Ref KeyName
      SubnetId: !Ref Subnet1
      SecurityGroupIds: [!GetAtt SecurityGroup.GroupId]
      IamInstanceProfile: !If [HasAgentProfile, !Ref AgentProfile, !Ref "AWS::NoValue"]
      LaunchTemplate: {LaunchTemplateId: !Ref LaunchTemplate, Version: "1"}
      BlockDeviceMappings:
        - DeviceName: /dev/sda1
          Ebs: {VolumeType: gp3, VolumeSize: !Ref AgentDiskGb, Encrypted: true}
      Tags: [{Key: Name, Value: !Sub "${AWS::StackName}-agent1"}]

  Agent2:
    Type: AWS::EC2::Instance
    UpdateReplacePolicy: Retain
    DeletionPolicy: Delete
    Properties:
      ImageId: !Ref ImageId
      InstanceType: !Ref AgentType
      KeyName: !Ref KeyName
      SubnetId: !Ref Subnet2
      SecurityGroupIds: [!GetAtt SecurityGroup.GroupId]
      IamInstanceProfile: !If [HasAgentProfile, !Ref AgentProfile, !Ref "AWS::NoValue"]
      LaunchTemplate: {LaunchTemplateId: !Ref LaunchTemplate, Version: "1"}
      BlockDeviceMappings:
        - DeviceName: /dev/sda1
          Ebs: {VolumeType: gp3, VolumeSize: !Ref AgentDiskGb, Encrypted: true}
      Tags: [{Key: Name, Value: !Sub "${AWS::StackName}-agent2"}]

  # Elastic IPs keep the inventory valid when an instance is stopped and started.
  Master1Address:
    Type: AWS::EC2::EIP
    Properties: {Domain: vpc, InstanceId: !Ref Master1}
  Master2Address:
    Type: AWS::EC2::EIP
    Properties: {Domain: vpc, InstanceId: !Ref Master2}
  Master3Address:
    Type: AWS::EC2::EIP
    Properties: {Domain: vpc, InstanceId: !Ref Master3}
  Agent1Address:
    Type: AWS::EC2::EIP
    Properties: {Domain: vpc, InstanceId: !Ref Agent1}
  Agent2Address:
    Type: AWS::EC2::EIP
    Properties: {Domain: vpc, InstanceId: !Ref Agent2}

Outputs:
  Inventory:
    Description: Save as inventory.ini
    Value: !Sub |
      [mesos_masters]
      master1 ansible_host=${Master1Address} zoo_id=1
      master2 ansible_host=${Master2Address} zoo_id=2
      master3 ansible_host=${Master3Address} zoo_id=3

      [mesos_agents]
      agent1 ansible_host=${Agent1Address}
      agent2 ansible_host=${Agent2Address}

      [all:vars]
      ansible_user=ubuntu
